"""Installs PyPI packages (DuckDB by default) into a virtual environment."""
import fcntl
import os
import subprocess
import sys
import venv

REQUIREMENT = "duckdb==2.0.0"


def ensure(folder, requirements=REQUIREMENT):
    """Restarts the script in the virtual environment, creating it first if necessary."""
    python = os.path.join(folder, "bin", "python")
    if os.path.realpath(sys.prefix) == os.path.realpath(folder):
        return
    marker = os.path.join(folder, requirements)
    os.makedirs(os.path.dirname(folder), exist_ok=True)
    with open(folder + ".lock", "w") as lock:
        # Several tests may create the environment at the same time.
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(marker):
            venv.create(folder, with_pip=True, clear=True)
            install = [python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", *requirements.split()]
            subprocess.run(install, check=True, stdout=sys.stderr)
            open(marker, "w").close()
    os.execv(python, [python, *sys.argv])
