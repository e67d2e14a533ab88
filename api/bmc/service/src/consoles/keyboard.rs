//! Lets one client at a time type on a console.

use std::time::Duration;

use muster_types::consoles::ConsoleInput;
use tokio::sync::mpsc::Sender;
use tokio::time::Instant;
use uuid::Uuid;

/// For how long after its last key a client stays the writer.
const WRITER_STAYS: Duration = Duration::from_secs(30);

#[derive(Default)]
pub struct Keyboard {
    /// Each connection has a queue of its own, so old keys never reach a new one.
    pub queue: Option<Sender<Vec<u8>>>,
    last: Option<Writer>,
}

struct Writer {
    user: String,
    client: Uuid,
    sequence: u64,
    typed_at: Instant,
}

impl Keyboard {
    pub fn writer(&self) -> Option<String> {
        let writer = self.last.as_ref()?;
        (writer.typed_at.elapsed() < WRITER_STAYS).then(|| writer.user.clone())
    }

    /// Queues the keys, or says why not.
    pub fn press(&mut self, user: String, input: ConsoleInput) -> Result<(), String> {
        let own = self
            .last
            .as_ref()
            .filter(|last| last.user == user && last.client == input.client);
        match (own, self.writer()) {
            (Some(own), _) if input.sequence == own.sequence => return Ok(()),
            (None, Some(other)) if !input.take_over => {
                return Err(format!(
                    "`{other}` is typing on this console; wait, or take it over (`muster machines console --take-over`)"
                ));
            }
            _ => {}
        }
        if !input.keys.is_empty() {
            let queue = self
                .queue
                .as_ref()
                .ok_or("the console is not connected; nothing was typed")?;
            queue
                .try_send(input.keys.into_bytes())
                .map_err(|_| "the BMC is busy with earlier keys; nothing was typed")?;
        }
        self.last = Some(Writer {
            user,
            client: input.client,
            sequence: input.sequence,
            typed_at: Instant::now(),
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn one_client_types_at_a_time_and_a_repeated_request_types_nothing() {
        let (queue, mut typed) = tokio::sync::mpsc::channel(8);
        let mut keyboard = Keyboard {
            queue: Some(queue),
            last: None,
        };
        for (pause, user, sequence, take_over, is_typed) in [
            (0, "ana", 1, false, true),
            (0, "ana", 1, false, false),
            (0, "bob", 1, false, false),
            (0, "bob", 2, true, true),
            (29, "ana", 2, false, false),
            (2, "ana", 3, false, true),
        ] {
            tokio::time::advance(Duration::from_secs(pause)).await;
            let input = ConsoleInput {
                client: Uuid::nil(),
                sequence,
                keys: "x".to_owned(),
                take_over,
            };
            let _ = keyboard.press(user.to_owned(), input);
            assert_eq!(typed.try_recv().is_ok(), is_typed, "{user} {sequence}");
        }
    }
}
