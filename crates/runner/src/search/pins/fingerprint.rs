//! [`Fingerprint`]: recognizes an event of a pinned run after the code has changed.

use serde::{Deserialize, Serialize};

use tumult_base::stable_hash;

/// Short hashes of an event: of its kind, of the letters of its contents, and of its exact contents. Tokens store them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Fingerprint([u8; 3]);

impl Fingerprint {
    /// Hashes an event.
    pub(super) fn new(kind: &str, contents: &[u8]) -> Self {
        let letters: Vec<u8> = contents.iter().copied().filter(u8::is_ascii_alphabetic).collect();
        Self([kind.as_bytes(), &letters, contents].map(|bytes| (stable_hash(bytes) % 251) as u8))
    }

    /// Returns the weight of the best common subsequence. A pair weighs 1 for the same kind, and 3 if it is equal.
    pub(super) fn similarity(one: &[Self], other: &[Self]) -> usize {
        let mut best = vec![0; other.len() + 1];
        for a in one {
            let mut diagonal = 0;
            for (n, b) in other.iter().enumerate() {
                let paired = diagonal + a.0.iter().zip(b.0).take_while(|(a, b)| **a == *b).count();
                diagonal = best[n + 1];
                best[n + 1] = paired.max(best[n]).max(diagonal);
            }
        }
        best[other.len()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similarity_ignores_insertions_and_respects_order_and_contents() {
        let of = |text: &str| text.split(' ').map(|it| Fingerprint::new(&it[..3], it.as_bytes())).collect::<Vec<_>>();
        let others = ["Open Put(a,1) Get Close", "Put(a,2) Close", "Put(b,1) Close", "Close Put(a,1)", "Get"];
        assert_eq!(others.map(|it| Fingerprint::similarity(&of("Put(a,1) Close"), &of(it))), [6, 5, 4, 3, 0]);
    }
}
