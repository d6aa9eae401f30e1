//! Translates the `mirror_*` settings into the options of the mirror.

use std::{fs, path::Path, sync::Arc};

use ringtail_cassandra::CassandraOptions;
use ringtail_membership::data_directory::DataDirectory;
use ringtail_services::mirror::MirrorService;
use rustls::{
    ClientConfig, RootCertStore,
    crypto::ring,
    pki_types::{CertificateDer, pem::PemObject as _},
};

use super::Config;
use crate::exit::{ExitError, ExitKind};

/// Starts connecting to the configured mirror, if there is one.
pub(crate) fn open(config: &Config, data: &DataDirectory) -> Result<MirrorService, ExitError> {
    let open =
        |options| MirrorService::open(options, config.mirror_fills_replicas, data.identity.cluster);
    Ok(options(config)?.map(open).unwrap_or_default())
}

/// Returns the mirror's connection options, or `None` if no server is configured.
pub(crate) fn options(config: &Config) -> Result<Option<CassandraOptions>, ExitError> {
    if config.mirror_nodes.is_empty() {
        return Ok(None);
    }
    let usage =
        |message: String| ExitError::new(ExitKind::Usage, format!("configuration: {message}"));
    let login = match config.mirror_user.as_str() {
        "" => None,
        user => {
            let file = &config.mirror_password_file;
            let password = fs::read_to_string(file).map_err(|error| {
                usage(format!("mirror_password_file {}: {error}", file.display()))
            })?;
            Some((user.to_owned(), password.trim_end().to_owned()))
        }
    };
    let ca_file = &config.mirror_ca_file;
    let tls = (!ca_file.as_os_str().is_empty()).then(|| client_config(ca_file));
    let tls = tls.transpose().map_err(|error| {
        let file = ca_file.display();
        usage(format!("mirror_ca_file {file}: {error}"))
    })?;
    let datacenter = Some(config.mirror_datacenter.clone());
    let options = CassandraOptions {
        nodes: config.mirror_nodes.clone(),
        keyspace: config.mirror_keyspace.clone(),
        login,
        tls,
        datacenter: datacenter.filter(|name| !name.is_empty()),
        ..CassandraOptions::default()
    };
    options.check().map_err(|error| usage(error.to_string()))?;
    Ok(Some(options))
}

/// Returns a TLS configuration that trusts the CA certificates in `ca_file`.
fn client_config(ca_file: &Path) -> Result<Arc<ClientConfig>, String> {
    let text = fs::read(ca_file).map_err(|error| error.to_string())?;
    let mut authorities = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(&text) {
        let certificate = certificate.map_err(|error| error.to_string())?;
        let added = authorities.add(certificate);
        added.map_err(|error| error.to_string())?;
    }
    if authorities.is_empty() {
        return Err("the file contains no PEM certificate".to_owned());
    }
    let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;
    let config = config.with_root_certificates(authorities);
    Ok(Arc::new(config.with_no_client_auth()))
}
