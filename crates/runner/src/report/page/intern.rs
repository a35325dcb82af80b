//! Stores each distinct text of a run once.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};

/// Distinct texts in the order of their first use; serialized as a list.
#[derive(Clone, Debug, Default)]
pub(super) struct Texts {
    numbers: BTreeMap<String, usize>,
}

impl Texts {
    /// Returns the index of a text, and adds the text if it is new.
    pub(super) fn number(&mut self, text: String) -> u32 {
        let next = self.numbers.len();
        *self.numbers.entry(text).or_insert(next) as u32
    }

    /// Returns the index of a known text, if it fits into a byte.
    pub(super) fn find(&self, text: &str) -> Option<u8> {
        self.numbers.get(text).and_then(|number| u8::try_from(*number).ok())
    }
}

impl Serialize for Texts {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut list = vec![""; self.numbers.len()];
        for (text, number) in &self.numbers {
            list[*number] = text;
        }
        to.collect_seq(list)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_texts_share_a_number_and_the_list_keeps_their_order() {
        let mut texts = Texts::default();
        let numbers = ["b", "a", "b", "c"].map(|t| texts.number(t.to_owned()));
        assert_eq!(numbers, [0, 1, 0, 2]);
        assert_eq!(serde_json::to_string(&texts).unwrap(), r#"["b","a","c"]"#);
    }
}
