//! Credential sources for an S3-compatible store.

use std::time::Duration;

use object_store::aws::{
    AmazonS3Builder,
    AmazonS3ConfigKey::{
        self, AccessKeyId, ContainerAuthorizationTokenFile, ContainerCredentialsFullUri,
        ContainerCredentialsRelativeUri, Endpoint, MetadataEndpoint, RoleArn, S3Endpoint,
        SecretAccessKey, SkipSignature, WebIdentityTokenFile,
    },
    AwsCredentialProvider,
};
use tokio::time::timeout;
use url::Url;

/// The timeout for fetching role credentials. On AWS the metadata service responds within milliseconds; elsewhere it
/// never does.
const ROLE_TIMEOUT: Duration = Duration::from_secs(5);

/// The source of the credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CredentialSource {
    /// The environment holds the credentials, names a provider, or disables signing.
    Environment,
    /// The instance role of an AWS machine. The metadata service is queried only for Amazon S3 or if the environment
    /// names its address, because elsewhere that address may belong to an untrusted host.
    InstanceRole,
    /// No credentials are available.
    Unavailable,
}

impl CredentialSource {
    pub(crate) fn detect(builder: &AmazonS3Builder) -> Self {
        let has = |keys: &[AmazonS3ConfigKey]| {
            let mut keys = keys.iter();
            keys.all(|key| builder.get_config_value(key).is_some())
        };
        let is_unsigned = builder.get_config_value(&SkipSignature);
        let is_unsigned = is_unsigned.is_some_and(|value| {
            let value = value.to_ascii_lowercase();
            matches!(value.as_str(), "1" | "true" | "on" | "yes" | "y")
        });
        let is_in_environment = is_unsigned
            || has(&[AccessKeyId])
            || has(&[SecretAccessKey])
            || has(&[WebIdentityTokenFile, RoleArn])
            || has(&[ContainerCredentialsRelativeUri])
            || has(&[ContainerCredentialsFullUri, ContainerAuthorizationTokenFile]);
        if is_in_environment {
            Self::Environment
        } else if has(&[MetadataEndpoint]) || is_amazon(endpoint_of(builder).as_deref()) {
            Self::InstanceRole
        } else {
            Self::Unavailable
        }
    }
}

/// Returns the configured endpoint, or `None` for the default Amazon S3 endpoint.
pub(crate) fn endpoint_of(builder: &AmazonS3Builder) -> Option<String> {
    let of_s3 = builder.get_config_value(&S3Endpoint);
    of_s3.or_else(|| builder.get_config_value(&Endpoint))
}

fn is_amazon(endpoint: Option<&str>) -> bool {
    endpoint.is_none_or(|endpoint| {
        let endpoint = Url::parse(endpoint).ok();
        let host = endpoint.as_ref().and_then(Url::host_str);
        host.is_some_and(|host| host.contains(".amazonaws."))
    })
}

/// Checks that the machine has an instance role, and returns the reason if it seems to have none.
pub(crate) async fn check_role(keys: &AwsCredentialProvider) -> Result<(), String> {
    match timeout(ROLE_TIMEOUT, keys.get_credential()).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!("no response within {ROLE_TIMEOUT:?}")),
    }
}

#[cfg(test)]
mod tests {
    use std::{future::pending, sync::Arc};

    use async_trait::async_trait;
    use object_store::{CredentialProvider, aws::AwsCredential};

    use super::*;

    #[test]
    fn the_instance_role_is_used_only_on_aws() {
        use CredentialSource::{Environment, InstanceRole, Unavailable};
        let check = |variables: &[(&str, &str)], expect: CredentialSource| {
            let builder = variables.iter().fold(
                AmazonS3Builder::new().with_bucket_name("events"),
                |builder, (name, value)| {
                    let key = name.to_ascii_lowercase().parse().unwrap();
                    builder.with_config(key, *value)
                },
            );
            assert_eq!(CredentialSource::detect(&builder), expect, "{variables:?}");
        };
        let elsewhere = ("AWS_ENDPOINT_URL", "https://store.example");
        let amazon = "https://bucket.vpce-1a2b.s3.eu-central-1.vpce.amazonaws.com";
        check(&[elsewhere], Unavailable);
        check(
            &[("AWS_ENDPOINT_URL_S3", "http://127.0.0.1:9000")],
            Unavailable,
        );
        check(&[elsewhere, ("AWS_SKIP_SIGNATURE", "false")], Unavailable);
        check(&[elsewhere, ("AWS_ROLE_ARN", "arn")], Unavailable);
        check(&[], InstanceRole);
        check(&[("AWS_ENDPOINT_URL", amazon)], InstanceRole);
        let named = ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:1338");
        check(&[elsewhere, named], InstanceRole);
        check(&[elsewhere, ("AWS_SKIP_SIGNATURE", "true")], Environment);
        for given in [
            &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"][..],
            &["AWS_ACCESS_KEY_ID"],
            &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
            &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
            &[
                "AWS_CONTAINER_CREDENTIALS_FULL_URI",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
            ],
        ] {
            let given: Vec<_> = given.iter().map(|name| (*name, "given")).collect();
            check(&given, Environment);
            check(&[given.as_slice(), &[elsewhere]].concat(), Environment);
        }
    }

    /// A credential provider that never responds.
    #[derive(Debug)]
    struct UnresponsiveProvider;

    #[async_trait]
    impl CredentialProvider for UnresponsiveProvider {
        type Credential = AwsCredential;

        async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
            pending().await
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_unresponsive_metadata_service_means_no_role() {
        let provider: AwsCredentialProvider = Arc::new(UnresponsiveProvider);
        let reason = check_role(&provider).await.unwrap_err();
        assert!(reason.contains(" 5s"), "{reason}");
    }
}
