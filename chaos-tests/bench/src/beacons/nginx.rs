//! The baseline of the beacon benchmarks: nginx, which answers every request with 202 and stores nothing.

use std::{fs, process::Stdio, time::Duration};

use anyhow::Context as _;
use tokio::{
    net::TcpStream,
    process::Command,
    time::{sleep, timeout},
};

use super::{
    CpuSample,
    generator::{BeaconGenerator, LoadMode},
    tls::TestCertificate,
};
use crate::probe;

const START_TIMEOUT: Duration = Duration::from_secs(10);

/// Measures the CPU time that one nginx process needs for a beacon.
pub(super) async fn measure() -> anyhow::Result<CpuSample> {
    measure_with(LoadMode::Closed, None).await
}

/// Like [`measure`], under another load.
pub(super) async fn measure_with(
    mode: LoadMode,
    tls: Option<&TestCertificate>,
) -> anyhow::Result<CpuSample> {
    let folder = tempfile::tempdir()?;
    let address = ringtail_harness::process::reserve_address()?;
    let ssl = tls.map_or_else(String::new, |it| {
        format!(
            "ssl; ssl_protocols TLSv1.3; ssl_certificate {}; ssl_certificate_key {}",
            it.certificate_file, it.key_file
        )
    });
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    let temporary = temporary
        .map(|kind| format!("{kind}_temp_path {kind};"))
        .concat();
    let config = format!(
        "daemon off; master_process off; pid pid; error_log stderr; events {{ worker_connections 1024; }}
         http {{ access_log off; keepalive_requests 1000000000; {temporary}
                 server {{ listen {address} {ssl}; return 202 ok; }} }}"
    );
    fs::write(folder.path().join("nginx.conf"), config)?;
    let mut nginx = Command::new("/usr/sbin/nginx")
        .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
        .arg(folder.path())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .context("cannot start nginx; on Debian: apt-get install nginx-light")?;
    let listening = async {
        while TcpStream::connect(&address).await.is_err() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(START_TIMEOUT, listening)
        .await
        .context("nginx did not start listening in time")?;
    let pid = nginx.id().context("nginx has exited")?;
    let mut generator = BeaconGenerator::new(&[address], 1);
    generator.tls = tls.map(|it| it.connector.clone());
    let sample = CpuSample::after_warm_up(mode, &generator, || probe::processor_time(pid)).await?;
    nginx.kill().await?;
    Ok(sample)
}
