//! Everything that a node sends to addresses that tenants choose: emails, webhooks and other HTTP requests.
//!
//! [`NotificationTransport`] makes one attempt to deliver a notice, and [`deliveries`] decides when the next one is due.
//! [`AllowedTargets`] keeps all HTTP requests out of the operator's network.
//!
//! The crate deliberately does not depend on reports or forecasts. Its callers provide the content of each message.

pub mod deliveries;
mod delivery_error;
mod email;
mod error;
mod mail;
mod outbound;
mod quota;
mod signing;
mod transport;
mod unsubscribe;
mod untrusted_text;
mod webhook;
mod webhook_body;

pub use delivery_error::DeliveryError;
pub use email::{Email, EmailBlock, EmailFigure, EmailLine, EmailLinks};
pub use error::NotifyError;
pub use mail::{MailOptions, Mailer, OAuthOptions, SmtpSecret, SmtpSecurity, is_loopback_url};
pub use outbound::{AllowedTargets, read_body};
pub use signing::{SigningKey, WebhookSecret};
pub use transport::{NotificationTransport, OutgoingNotice};
pub use unsubscribe::UnsubscribeLink;
pub use untrusted_text::{one_line, quoted, sanitize};
pub use webhook::WebhookClient;
