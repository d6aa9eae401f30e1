//! Checks and hashes passwords on threads of their own, so that sign-ins cannot delay events.

use std::{
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        mpsc::{SyncSender, sync_channel},
    },
    thread,
};

use argon2::{
    Argon2, PasswordHasher as _, PasswordVerifier as _, password_hash::phc::PasswordHash,
};
use tokio::sync::oneshot;
use zxcvbn::{Score, zxcvbn};

const CHARACTERS_MIN: usize = 8;
const CHARACTERS_MAX: usize = 256;
/// The number of passwords that may wait for a thread.
const QUEUED_MAX: usize = 64;
/// A quarter of the cores hash passwords.
const CORES_PER_THREAD: usize = 4;
/// The niceness of the threads. When all cores are busy, they get about a ninth of a request thread's time.
const NICENESS: i32 = 10;
/// Words that make a password easier to guess on this service.
const CONTEXT_WORDS: [&str; 2] = ["ringtail", "analytics"];

type Job = Box<dyn FnOnce() + Send>;

/// The reason why a password was not hashed or verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PasswordError {
    /// The password is too short or too long.
    #[error("a password must have {CHARACTERS_MIN} to {CHARACTERS_MAX} characters")]
    Length,
    /// The password would be among an attacker's first million guesses.
    #[error("this password is too easy to guess; add a few unrelated words")]
    Guessable,
    /// The queue is full.
    #[error("too many passwords are being checked; try again in a moment")]
    Busy,
}

/// The threads that hash passwords with Argon2id, using 19 MiB and two passes. They start on first use.
#[derive(Default)]
pub struct PasswordWorkers {
    jobs: OnceLock<SyncSender<Job>>,
    /// New passwords enter the queue one at a time, so that they cannot crowd out sign-ins.
    new_password: tokio::sync::Mutex<()>,
}

impl PasswordWorkers {
    /// Checks that a new password is strong enough, and returns its hash. `context` holds texts such as the user's
    /// address, on which the password must not be based.
    ///
    /// # Errors
    /// Fails if the password is rejected or the queue is full.
    pub async fn hash_new(
        &self,
        password: &str,
        context: &[&str],
    ) -> Result<String, PasswordError> {
        if !(CHARACTERS_MIN..=CHARACTERS_MAX).contains(&password.chars().count()) {
            return Err(PasswordError::Length);
        }
        let words = context
            .iter()
            .flat_map(|text| text.split(['@', '.', ' ']).chain([*text]));
        let words: Vec<String> = words.chain(CONTEXT_WORDS).map(str::to_owned).collect();
        let (password, _turn) = (password.to_owned(), self.new_password.lock().await);
        self.run(move || {
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            match zxcvbn(&password, &words).score() {
                Score::Zero | Score::One => Err(PasswordError::Guessable),
                _ => Ok(hash(&password)),
            }
        })
        .await?
    }

    /// Returns `true` if the password has this hash. Without a hash, it does the same work and returns `false`, so that
    /// the duration does not reveal whether an account exists.
    ///
    /// # Errors
    /// Fails if the queue is full.
    pub async fn verify(
        &self,
        password: &str,
        stored: Option<&str>,
    ) -> Result<bool, PasswordError> {
        let (password, stored) = (password.to_owned(), stored.map(str::to_owned));
        self.run(move || match stored.as_deref().map(PasswordHash::new) {
            Some(Ok(stored)) => Argon2::default()
                .verify_password(password.as_bytes(), &stored)
                .is_ok(),
            _ => {
                std::hint::black_box(hash(&password));
                false
            }
        })
        .await
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, PasswordError> {
        let (sender, result) = oneshot::channel();
        let job = Box::new(move || drop(sender.send(work())));
        self.jobs
            .get_or_init(start_threads)
            .try_send(job)
            .map_err(|_| PasswordError::Busy)?;
        result.await.map_err(|_| PasswordError::Busy)
    }
}

fn hash(password: &str) -> String {
    let hash = Argon2::default().hash_password(password.as_bytes());
    hash.expect("the default parameters are valid and the system has random numbers")
        .to_string()
}

fn start_threads() -> SyncSender<Job> {
    let (sender, jobs) = sync_channel::<Job>(QUEUED_MAX);
    let jobs = Arc::new(Mutex::new(jobs));
    let cores = thread::available_parallelism().map_or(1, usize::from);
    for _ in 0..cores.div_ceil(CORES_PER_THREAD) {
        let jobs = Arc::clone(&jobs);
        let work = move || {
            // On Linux, this affects only the calling thread. If it fails, the thread keeps the normal priority.
            let _ = rustix::process::nice(NICENESS);
            let next = || {
                jobs.lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .recv()
                    .ok()
            };
            while let Some(job) = next() {
                // A panic fails one request, and must not end the thread that all others need.
                drop(std::panic::catch_unwind(std::panic::AssertUnwindSafe(job)));
            }
        };
        let spawned = thread::Builder::new()
            .name("passwords".to_owned())
            .spawn(work);
        spawned.expect("cannot create a thread for passwords");
    }
    sender
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_password_is_verified_exactly_as_entered() {
        let workers = PasswordWorkers::default();
        let password = format!("{} Kettle ünder the 橋 ", "plum orbit lantern ".repeat(5));
        let hash = workers.hash_new(&password, &[]).await.unwrap();
        assert!(
            hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"),
            "{hash}"
        );
        assert_eq!(workers.verify(&password, Some(&hash)).await, Ok(true));
        for other in [password.trim(), &password.to_lowercase(), &password[..72]] {
            assert_eq!(workers.verify(other, Some(&hash)).await, Ok(false));
        }
        assert_eq!(workers.verify(&password, None).await, Ok(false));
    }

    #[tokio::test]
    async fn short_common_and_contextual_passwords_are_rejected() {
        let workers = PasswordWorkers::default();
        let check = async |password: &str| {
            workers
                .hash_new(password, &["quixotl@zarvenko.test"])
                .await
                .err()
        };
        for password in ["kT9#vq2", &"x".repeat(257)] {
            assert_eq!(check(password).await, Some(PasswordError::Length));
        }
        for password in [
            "password1",
            "12345678",
            "qwertyuiop",
            "iloveyou",
            "Ringtail1",
            "zarvenko1",
            "quixotl@zarvenko.test",
        ] {
            assert_eq!(
                check(password).await,
                Some(PasswordError::Guessable),
                "{password}"
            );
        }
        assert_eq!(check("plum orbit lantern").await, None);
    }
}
