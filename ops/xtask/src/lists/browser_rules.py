"""Prints the uap-core rules as JSON, extracted from the Python source of ua-parser-builtins."""

import ast
import json
import sys

FIELDS = {
    "UserAgentMatcher": ["regex", "family_replacement", "v1_replacement", "v2_replacement"],
    "OSMatcher": ["regex", "os_replacement", "os_v1_replacement", "os_v2_replacement"],
}

rules = {matcher: [] for matcher in FIELDS}
with open(sys.argv[1], encoding="utf-8") as source:
    tree = ast.parse(source.read())
for call in ast.walk(tree):
    if isinstance(call, ast.Call) and call.func.id in rules:
        if call.keywords:
            sys.exit(f"line {call.lineno}: a rule has unsupported keyword arguments")
        # Version components after the minor version are not used.
        texts = zip(FIELDS[call.func.id], map(ast.literal_eval, call.args))
        rules[call.func.id].append({field: text for field, text in texts if text is not None})


def lines(matcher):
    return ",\n".join(json.dumps(rule, ensure_ascii=False) for rule in rules[matcher])


print('{"user_agent_parsers": [\n' + lines("UserAgentMatcher") + '\n], "os_parsers": [\n' + lines("OSMatcher") + "\n]}")
