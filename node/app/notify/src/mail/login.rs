//! The login to the SMTP server, with a password or an access token.

use lettre::transport::smtp::{
    authentication::{Credentials, DEFAULT_MECHANISMS, Mechanism},
    client::AsyncSmtpConnection,
};

use super::oauth::{OAuthOptions, TokenSource};
use crate::{DeliveryError, NotifyError};

/// The secret with which a user logs in to the SMTP server.
#[derive(Clone)]
pub enum SmtpSecret {
    /// A password, for the mechanisms PLAIN and LOGIN.
    Password(String),
    /// The credentials of an application, for the mechanism XOAUTH2.
    OAuth(OAuthOptions),
}

/// The login that all sessions share.
pub(super) enum SmtpLogin {
    Password(Credentials),
    OAuth {
        user: String,
        tokens: Box<TokenSource>,
    },
}

impl SmtpLogin {
    pub(super) fn new(user: String, secret: SmtpSecret) -> Result<Self, NotifyError> {
        Ok(match secret {
            SmtpSecret::Password(password) => Self::Password(Credentials::new(user, password)),
            SmtpSecret::OAuth(options) => Self::OAuth {
                user,
                tokens: Box::new(TokenSource::new(options)?),
            },
        })
    }

    pub(super) async fn authenticate(
        &self,
        connection: &mut AsyncSmtpConnection,
    ) -> Result<(), DeliveryError> {
        let response = match self {
            Self::Password(credentials) => connection.auth(DEFAULT_MECHANISMS, credentials).await,
            Self::OAuth { user, tokens } => {
                let token = tokens.token().await?;
                let credentials = Credentials::new(user.clone(), token.clone());
                let response = connection.auth(&[Mechanism::Xoauth2], &credentials).await;
                if response.is_err() {
                    tokens.discard(&token).await;
                }
                response
            }
        };
        response.map(drop).map_err(DeliveryError::temporary)
    }
}
