//! Values that add up over runs.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A value of a run, or the sum of those of several runs.
pub(crate) trait Total {
    /// Adds the value of other runs.
    fn add(&mut self, other: &Self);

    /// Returns the largest count that it contains.
    fn largest(&self) -> u64;
}

impl Total for u64 {
    fn add(&mut self, other: &u64) {
        *self += other;
    }

    fn largest(&self) -> u64 {
        *self
    }
}

/// Whether something is true of any run.
impl Total for bool {
    fn add(&mut self, other: &bool) {
        *self |= other;
    }

    fn largest(&self) -> u64 {
        0
    }
}

/// A count for each of some keys, in the order of the keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CountsBy<K>(BTreeMap<K, u64>);

impl<K: Ord> CountsBy<K> {
    /// Returns the count of a key, which begins at 0.
    pub fn of(&mut self, key: K) -> &mut u64 {
        self.0.entry(key).or_default()
    }

    /// Returns the count of a key.
    pub fn get(&self, key: &K) -> u64 {
        self.0.get(key).copied().unwrap_or(0)
    }

    /// Returns the keys with their counts.
    pub fn iter(&self) -> impl Iterator<Item = (&K, u64)> {
        self.0.iter().map(|(key, count)| (key, *count))
    }

    /// Returns whether nothing was counted.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl CountsBy<String> {
    /// Returns the names with their counts.
    pub fn by_name(&self) -> Vec<(&str, u64)> {
        self.iter().map(|(name, count)| (name.as_str(), count)).collect()
    }
}

impl<K> Default for CountsBy<K> {
    fn default() -> Self {
        CountsBy(BTreeMap::new())
    }
}

impl<K: Ord + Clone> Total for CountsBy<K> {
    fn add(&mut self, other: &Self) {
        other.iter().for_each(|(key, count)| *self.of(key.clone()) += count);
    }

    fn largest(&self) -> u64 {
        self.0.values().copied().max().unwrap_or(0)
    }
}

/// It is stored as a list of pairs, because the keys of JSON objects can only be text.
impl<K: Serialize> Serialize for CountsBy<K> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(&self.0)
    }
}

impl<'de, K: Ord + Deserialize<'de>> Deserialize<'de> for CountsBy<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut counts = CountsBy::default();
        for (key, count) in Vec::<(K, u64)>::deserialize(deserializer)? {
            *counts.of(key) = count;
        }
        Ok(counts)
    }
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Declares a struct whose fields add up one by one, and are stored only if they are set.
macro_rules! totals {
    ($(#[$doc:meta])* pub struct $name:ident { $($(#[$field_doc:meta])* pub $field:ident: $type:ty,)* }) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
        #[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
        pub struct $name {
            $($(#[$field_doc])* #[serde(skip_serializing_if = "crate::result::total::is_default")] pub $field: $type,)*
        }

        impl crate::result::total::Total for $name {
            fn add(&mut self, other: &Self) {
                $(crate::result::total::Total::add(&mut self.$field, &other.$field);)*
            }

            fn largest(&self) -> u64 {
                [$(crate::result::total::Total::largest(&self.$field),)*].into_iter().fold(0, u64::max)
            }
        }
    };
}

pub(crate) use totals;
