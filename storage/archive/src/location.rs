//! The location of an archive or backup store.

use std::{fmt, path::PathBuf, sync::Arc, time::Duration};

use object_store::{
    BackoffConfig, ClientOptions, ObjectStore, RetryConfig, aws::AmazonS3Builder,
    local::LocalFileSystem, path::Path,
};
use url::Url;

use crate::{
    credentials::{CredentialSource, check_role, endpoint_of},
    error::ArchiveError,
};

/// A directory of this node, or a bucket that all nodes share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreLocation {
    /// A directory, which is created if it does not exist.
    Local(PathBuf),
    /// A bucket of an S3-compatible store.
    S3 {
        /// The name of the bucket, which must exist.
        bucket: String,
        /// Folder in the bucket; may be empty.
        prefix: String,
        /// The address of the store, with `http:` or `https:`. `None` means Amazon S3.
        endpoint: Option<String>,
        /// The region. `None` means `us-east-1`.
        region: Option<String>,
        /// The credentials.
        keys: StoreCredentials,
    },
}

/// Credentials for an object store.
#[derive(Clone, Default, PartialEq, Eq)]
pub enum StoreCredentials {
    /// Read from `AWS_ACCESS_KEY_ID` and related variables or, on AWS, from the instance role.
    #[default]
    Environment,
    /// Explicit credentials.
    Explicit {
        /// The key's id.
        access_key_id: String,
        /// The secret.
        secret_access_key: String,
    },
}

impl fmt::Debug for StoreCredentials {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Environment => formatter.write_str("Environment"),
            // The secret stays out of logs.
            Self::Explicit { access_key_id, .. } => write!(formatter, "Explicit({access_key_id})"),
        }
    }
}

impl StoreLocation {
    /// Parses `file:///var/lib/archive` or `s3://bucket/prefix?endpoint=https://store.example&region=eu-1`.
    ///
    /// # Errors
    /// Fails if the text has neither form or has unknown parameters.
    pub fn parse(text: &str) -> Result<Self, ArchiveError> {
        let invalid = |message: &str| ArchiveError::Location {
            url: text.to_owned(),
            message: message.to_owned(),
        };
        let url = Url::parse(text).map_err(|error| invalid(&error.to_string()))?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err(ArchiveError::Location {
                url: url.scheme().to_owned(),
                message: "the address must not contain credentials".to_owned(),
            });
        }
        match url.scheme() {
            "file" if url.query().is_some() => {
                Err(invalid("a file: address cannot have parameters"))
            }
            "file" => match url.to_file_path() {
                Ok(path) => Ok(Self::Local(path)),
                Err(()) => Err(invalid("the path must be absolute and local")),
            },
            "s3" => Self::parse_s3(&url).map_err(|message| invalid(&message)),
            _ => Err(invalid("the scheme must be file: or s3:")),
        }
    }

    fn parse_s3(url: &Url) -> Result<Self, String> {
        let bucket = url.host_str().unwrap_or_default().to_owned();
        if bucket.is_empty() {
            return Err("the bucket is missing".to_owned());
        }
        let (mut endpoint, mut region, mut allow_http) = (None, None, None);
        for (name, value) in url.query_pairs() {
            match name.as_ref() {
                "endpoint" => endpoint = Some(value.trim_end_matches('/').to_owned()),
                "region" => region = Some(value.into_owned()),
                "allow_http" => {
                    let allowed = value.parse::<bool>();
                    allow_http =
                        Some(allowed.map_err(|_| "allow_http must be true or false".to_owned())?);
                }
                _ => return Err(format!("unknown parameter `{name}`")),
            }
        }
        if let Some(endpoint) = &endpoint {
            let endpoint = Url::parse(endpoint);
            match (endpoint.as_ref().map(Url::scheme), allow_http) {
                (Ok("http"), Some(false)) => {
                    return Err("the endpoint uses http:, but allow_http is false".to_owned());
                }
                (Ok("http" | "https"), _) => {}
                _ => {
                    return Err("the endpoint must begin with http: or https:".to_owned());
                }
            }
        }
        Ok(Self::S3 {
            bucket,
            prefix: url.path().trim_matches('/').to_owned(),
            endpoint,
            region,
            keys: StoreCredentials::Environment,
        })
    }

    /// Returns the directory of a local archive.
    #[must_use]
    pub fn directory(&self) -> Option<&std::path::Path> {
        match self {
            Self::Local(path) => Some(path),
            Self::S3 { .. } => None,
        }
    }

    /// Returns true if all nodes see the same objects, so that they need not be copied between nodes.
    #[must_use]
    pub const fn is_shared(&self) -> bool {
        matches!(self, Self::S3 { .. })
    }

    /// Connects to the store and returns it with the prefix.
    pub(crate) async fn connect(&self) -> Result<(Arc<dyn ObjectStore>, Path), ArchiveError> {
        let invalid = |message: String| ArchiveError::Location {
            url: self.to_string(),
            message,
        };
        match self {
            Self::Local(path) => {
                std::fs::create_dir_all(path).map_err(|error| invalid(error.to_string()))?;
                let store = LocalFileSystem::new_with_prefix(path)
                    .map_err(|error| invalid(error.to_string()))?;
                Ok((Arc::new(store), Path::default()))
            }
            Self::S3 { prefix, .. } => {
                let prefix = Path::parse(prefix).map_err(|error| invalid(error.to_string()))?;
                let builder = self.s3();
                let source = credential_source(&builder, &self.to_string())?;
                let store = builder
                    .build()
                    .map_err(|error| invalid(error.to_string()))?;
                if source == CredentialSource::InstanceRole {
                    check_role(store.credentials())
                        .await
                        .map_err(|reason| ArchiveError::NoKeys {
                            at: self.to_string(),
                            reason: format!(
                                "the environment has none, and this machine has no instance role ({reason})"
                            ),
                        })?;
                }
                Ok((Arc::new(store), prefix))
            }
        }
    }

    fn s3(&self) -> AmazonS3Builder {
        let Self::S3 {
            bucket,
            endpoint,
            region,
            keys,
            ..
        } = self
        else {
            return AmazonS3Builder::new();
        };
        let mut builder = match keys {
            StoreCredentials::Environment => AmazonS3Builder::from_env(),
            StoreCredentials::Explicit {
                access_key_id,
                secret_access_key,
            } => AmazonS3Builder::new()
                .with_access_key_id(access_key_id)
                .with_secret_access_key(secret_access_key),
        };
        // This crate retries requests itself, so that all stores behave alike. The single retry here covers a dead
        // pooled connection.
        let retry = RetryConfig {
            backoff: BackoffConfig::default(),
            max_retries: 1,
            retry_timeout: Duration::from_secs(10),
        };
        builder = builder.with_bucket_name(bucket).with_retry(retry);
        if let Some(endpoint) = endpoint {
            builder = builder.with_endpoint(endpoint);
        }
        if let Some(region) = region {
            builder = builder.with_region(region);
        }
        let is_plain = endpoint_of(&builder).is_some_and(|endpoint| {
            let scheme = endpoint.get(..5);
            scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case("http:"))
        });
        // The timeout depends on the size of the request, so callers set it for each attempt.
        let client = ClientOptions::new()
            .with_connect_timeout(Duration::from_secs(5))
            .with_timeout_disabled()
            .with_allow_http(is_plain);
        builder.with_client_options(client)
    }
}

/// Returns the credential source for a location, or fails without a request if there is none.
fn credential_source(
    builder: &AmazonS3Builder,
    at: &str,
) -> Result<CredentialSource, ArchiveError> {
    match CredentialSource::detect(builder) {
        CredentialSource::Unavailable => Err(ArchiveError::NoKeys {
            at: at.to_owned(),
            reason: "the environment has none".to_owned(),
        }),
        source => Ok(source),
    }
}

impl fmt::Display for StoreLocation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(path) => write!(formatter, "file://{}", path.display()),
            Self::S3 { bucket, prefix, .. } => write!(formatter, "s3://{bucket}/{prefix}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use object_store::{ClientConfigKey, aws::AmazonS3ConfigKey};

    use super::*;

    #[test]
    fn addresses_parse_into_locations() {
        assert_eq!(
            StoreLocation::parse("file:///var/lib/archive").unwrap(),
            StoreLocation::Local("/var/lib/archive".into())
        );
        let text = "s3://events/ring/a?endpoint=http://127.0.0.1:9000/&region=eu-1";
        assert_eq!(
            StoreLocation::parse(text).unwrap(),
            StoreLocation::S3 {
                bucket: "events".to_owned(),
                prefix: "ring/a".to_owned(),
                endpoint: Some("http://127.0.0.1:9000".to_owned()),
                region: Some("eu-1".to_owned()),
                keys: StoreCredentials::Environment,
            }
        );
    }

    #[test]
    fn the_s3_client_has_no_timeout_of_its_own() {
        let location = StoreLocation::S3 {
            bucket: "events".to_owned(),
            prefix: String::new(),
            endpoint: Some("http://127.0.0.1:9000".to_owned()),
            region: None,
            keys: StoreCredentials::Explicit {
                access_key_id: "id".to_owned(),
                secret_access_key: "secret".to_owned(),
            },
        };
        let option = |key| {
            let key = AmazonS3ConfigKey::Client(key);
            location.s3().get_config_value(&key)
        };
        assert_eq!(option(ClientConfigKey::Timeout), None);
        assert_eq!(option(ClientConfigKey::AllowHttp).as_deref(), Some("true"));
    }

    #[test]
    fn the_error_for_missing_keys_names_the_variables() {
        let builder = AmazonS3Builder::new().with_endpoint("http://127.0.0.1:9000");
        let message = credential_source(&builder, "events")
            .unwrap_err()
            .to_string();
        for name in ["events", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"] {
            assert!(message.contains(name), "{message}");
        }
    }

    #[test]
    fn invalid_addresses_are_rejected() {
        for text in [
            "archive",
            "http://store/bucket",
            "s3://",
            "file://host/path",
            "file:///a?b=c",
            "s3://bucket?colour=red",
            "s3://bucket?allow_http=yes",
            "s3://bucket?endpoint=store.example:9000",
            "s3://bucket?endpoint=http://127.0.0.1:9000&allow_http=false",
        ] {
            let error = StoreLocation::parse(text).unwrap_err();
            assert!(
                matches!(error, ArchiveError::Location { .. }),
                "{text}: {error}"
            );
        }
    }

    #[test]
    fn a_secret_is_neither_accepted_in_an_address_nor_shown() {
        let error = StoreLocation::parse("s3://key:hunter2@bucket").unwrap_err();
        assert!(!error.to_string().contains("hunter2"), "{error}");
        let keys = StoreCredentials::Explicit {
            access_key_id: "id".to_owned(),
            secret_access_key: "hunter2".to_owned(),
        };
        assert!(!format!("{keys:?}").contains("hunter2"));
    }
}
