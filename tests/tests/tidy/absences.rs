//! Forbidden code: the invariants of `docs/contributing/architecture.md` that exclude something and that can be checked
//! by a word.

use super::source::{Tree, code, is_word, line, without_tests};

/// Words that may occur only in some modules.
struct Absence {
    /// The number of the invariant in `docs/contributing/architecture.md`.
    invariant: u32,
    words: &'static [&'static str],
    /// Path prefixes where the words are forbidden.
    within: &'static [&'static str],
    /// Path prefixes inside `within` where they are allowed.
    except: &'static [&'static str],
}

const SIM: &str = "crates/";
const MACHINE: &[&str] = &["crates/kernel/src/", "crates/base/src/"];

const ABSENCES: &[Absence] = &[
    Absence {
        invariant: 1,
        words: &["async", ".await", "thread_local!", "static", "std::thread", "std::fs", "std::sync", "std::rc"],
        within: MACHINE,
        except: &[],
    },
    Absence {
        invariant: 3,
        words: &["thread_local!"],
        within: &[SIM],
        except: &["crates/runtime/src/runtime/", "crates/interpose/src/", "crates/linux/src/"],
    },
    Absence {
        invariant: 6,
        words: &["extern"],
        within: &[SIM],
        except: &[
            "crates/interpose/src/",
            "crates/linux/src/",
            "crates/executables/src/platform/launch.rs",
            "crates/executables/src/platform/vdso.rs",
            "crates/runtime/src/runtime/edges.rs",
        ],
    },
    Absence {
        invariant: 7,
        words: &["unsafe"],
        within: &[SIM, "tumult-macros/", "invariants/", "failure_modes/", "cargo-tumult/src/"],
        except: &[
            "crates/base/src/cache.rs",
            "crates/runtime/src/runtime/",
            "crates/interpose/src/",
            "crates/linux/src/",
            "crates/executables/src/",
            "crates/scenario/src/invariant/observed.rs",
            "crates/scenario/src/no_linux.rs",
            "crates/runtime/src/task/spawn.rs",
            "crates/runtime/src/time/timeout.rs",
        ],
    },
    Absence { invariant: 16, words: &["waker().clone()"], within: &[SIM], except: &["crates/models/"] },
];

/// Returns every forbidden word with its place.
pub(crate) fn violations(tree: &Tree) -> Vec<String> {
    let mut found = vec![];
    for (path, text) in tree.rust().filter(|(path, _)| !path.contains("/tests/simulated/")) {
        let code = without_tests(&code(text)).0;
        for a in ABSENCES.iter().filter(|a| begins(path, a.within) && !begins(path, a.except)) {
            for word in a.words {
                let at = places(&code, word);
                found.extend(at.map(|at| {
                    format!("{path}:{}: `{word}` is forbidden here, see invariant {}", line(&code, at), a.invariant)
                }));
            }
        }
    }
    found
}

fn begins(path: &str, with: &[&str]) -> bool {
    with.iter().any(|w| path.starts_with(w))
}

/// Returns the positions of `word` as a whole word.
fn places<'a>(code: &'a str, word: &'a str) -> impl Iterator<Item = usize> + 'a {
    let whole = |at: usize| {
        let bytes = code.as_bytes();
        let lifetime = at > 0 && bytes[at - 1] == b'\'';
        let before = at > 0 && is_word(bytes[at - 1]) && is_word(word.as_bytes()[0]);
        !lifetime && !before && !bytes.get(at + word.len()).is_some_and(|b| is_word(*b))
    };
    code.match_indices(word).map(|m| m.0).filter(move |at| whole(*at))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn planted(path: &str, text: &str) -> usize {
        violations(&Tree::of(&[(path, text)])).len()
    }

    #[test]
    fn forbidden_words_are_reported_only_in_their_modules() {
        for text in ["async fn f() {}", "fn f() { g().await }", "static A: u8 = 0;", "use std::sync::Arc;"] {
            assert_eq!(planted("crates/kernel/src/net/link.rs", text), 1, "{text}");
            assert_eq!(planted("crates/runtime/src/net/udp.rs", text), 0, "{text}");
        }
        assert_eq!(planted("crates/kernel/src/a.rs", "fn f(_: &'static str, asynchronous: u8) {} // async"), 0);
    }

    #[test]
    fn unsafe_code_outside_the_listed_modules_is_reported() {
        assert_eq!(planted("crates/models/src/a.rs", "fn f() { unsafe { g() } }"), 1);
        assert_eq!(planted("crates/runtime/src/runtime/run.rs", "fn f() { unsafe { g() } }"), 0);
        assert_eq!(planted("crates/models/src/a.rs", "#[cfg(test)]\nmod tests { fn f() { unsafe { g() } } }"), 0);
    }

    #[test]
    fn stored_copy_of_a_waker_is_reported() {
        assert_eq!(planted("crates/runtime/src/net/rpc/client.rs", "fn f() { g(Some(cx.waker().clone())) }"), 1);
        assert_eq!(planted("crates/runtime/src/net/rpc/client.rs", "fn f() { g(Some(stored(cx.waker()))) }"), 0);
    }

    #[test]
    fn every_exception_is_in_use() {
        // An exception that is no longer used must be removed.
        let tree = super::super::tree();
        for a in ABSENCES {
            for place in a.except {
                let used = tree.rust().filter(|(path, _)| path.starts_with(place)).any(|(_, text)| {
                    let code = code(text);
                    a.words.iter().any(|w| places(&code, w).next().is_some())
                });
                assert!(used, "invariant {}: {place} needs no exception", a.invariant);
            }
        }
    }
}
