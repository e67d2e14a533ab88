//! Who is at the other end of the node's socket, and which person is behind `sudo`.

use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;

use axum::http::HeaderMap;
use muster_types::headers::LOGIN_HEADER;
use nix::unistd::{Uid, User};
use parking_lot::Mutex;

/// The longest login name in that header, in bytes.
const LOGIN_MAX: usize = 128;

/// How long the system may take to name a user. Root must get in while a directory server is away.
const LOOKUP_WAIT: Duration = Duration::from_secs(2);

/// How a request reached this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peer {
    /// TLS.
    Remote,
    /// The Unix socket, from a process of this user.
    Local {
        /// Its effective user id.
        uid: u32,
    },
}

/// Root, and the user that this process runs as.
pub fn is_trusted(uid: u32) -> bool {
    static OWN: LazyLock<Uid> = LazyLock::new(Uid::effective);
    uid == 0 || OWN.as_raw() == uid
}

/// The names of the people who have been root on the socket, by user id.
#[derive(Default)]
pub struct Logins(Mutex<HashMap<u32, Option<String>>>);

impl Logins {
    /// The person behind a trusted process. What the kernel says comes before what the process says.
    pub async fn behind(&self, uid: u32, pid: Option<i32>, headers: &HeaderMap) -> String {
        let person = pid.and_then(login_uid);
        let uid = person.unwrap_or(uid);
        let told = headers
            .get(LOGIN_HEADER)
            .and_then(|it| std::str::from_utf8(it.as_bytes()).ok());
        let told =
            told.filter(|it| (1..=LOGIN_MAX).contains(&it.len()) && !it.contains(char::is_control));
        let (told, known) = (told.map(str::to_owned), self.name(uid).await);
        let name = if person.is_some() {
            known.or(told)
        } else {
            told.or(known)
        };
        name.unwrap_or_else(|| format!("uid {uid}"))
    }

    async fn name(&self, uid: u32) -> Option<String> {
        if let Some(known) = self.0.lock().get(&uid) {
            return known.clone();
        }
        let lookup = tokio::task::spawn_blocking(move || User::from_uid(uid.into()));
        let name = match tokio::time::timeout(LOOKUP_WAIT, lookup).await {
            Ok(Ok(Ok(user))) => user.map(|it| it.name),
            _ => None,
        };
        self.0.lock().insert(uid, name.clone());
        name
    }
}

/// Who logged in to the session of a process, unless root or nobody did. `sudo` and `su` do not change it.
fn login_uid(pid: i32) -> Option<u32> {
    let uid = procfs::process::Process::new(pid).ok()?.loginuid().ok()?;
    (![0, u32::MAX].contains(&uid)).then_some(uid)
}
