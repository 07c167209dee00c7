//! Deep copies of the models, for snapshots.
//!
//! Objects that share an `Rc` share one copy of it, so reference counts keep their meaning.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::{Rc, Weak};

use super::watch::Watched;

/// The state of one deep copy.
#[derive(Default)]
pub(crate) struct Copier {
    /// The copy of each shared object, by the address of the original.
    copies: BTreeMap<*const (), Rc<dyn Any>>,
    /// An object that cannot be copied. The whole copy is then invalid.
    pub(crate) obstacle: Option<&'static str>,
}

impl Copier {
    pub(crate) fn refuse_if(&mut self, condition: bool, obstacle: &'static str) {
        self.obstacle = self.obstacle.or(condition.then_some(obstacle));
    }

    fn find<T: Any>(&self, original: &Rc<T>) -> Option<Rc<T>> {
        Rc::clone(self.copies.get(&Rc::as_ptr(original).cast())?).downcast().ok()
    }

    fn add<T: Any>(&mut self, original: &Rc<T>, copy: T) -> Rc<T> {
        let copy = Rc::new(copy);
        self.copies.insert(Rc::as_ptr(original).cast(), copy.clone());
        copy
    }

    /// Copies an object that may be reachable from itself.
    pub(crate) fn cyclic<T: Duplicate + Default + Any>(&mut self, original: &Rc<Watched<T>>) -> Rc<Watched<T>> {
        self.find(original).unwrap_or_else(|| {
            let copy = self.add(original, Watched::default());
            copy.replace(original.borrow().duplicate(self));
            copy
        })
    }
}

pub(crate) trait Duplicate {
    fn duplicate(&self, copier: &mut Copier) -> Self;
}

/// Implements [`Duplicate`] for a struct. Every field must be listed: as `deep`, as `clone` if it
/// shares nothing mutable, or as `reset` if the copy starts with the default.
macro_rules! duplicate {
    ($name:ty: deep [$($deep:tt),*] $(clone [$($plain:tt),*])? $(reset [$($reset:tt),*])?) => {
        impl $crate::model::duplicate::Duplicate for $name {
            #[allow(clippy::init_numbered_fields)]
            fn duplicate(&self, _copier: &mut $crate::model::duplicate::Copier) -> Self {
                Self {
                    $($deep: $crate::model::duplicate::Duplicate::duplicate(&self.$deep, _copier),)*
                    $($($plain: Clone::clone(&self.$plain),)*)?
                    $($($reset: Default::default(),)*)?
                }
            }
        }
    };
}
pub(crate) use duplicate;

macro_rules! by_value {
    ($($name:ty),*) => {$(
        impl Duplicate for $name {
            fn duplicate(&self, _: &mut Copier) -> Self {
                *self
            }
        }
    )*};
}
by_value!(u8, i32, u32, u64, usize);

impl<T: Duplicate + Any> Duplicate for Rc<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        copier.find(self).unwrap_or_else(|| {
            let copy = T::duplicate(self, copier);
            copier.add(self, copy)
        })
    }
}

impl<T: Duplicate + Any> Duplicate for Weak<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        self.upgrade().map_or_else(Weak::new, |original| Rc::downgrade(&original.duplicate(copier)))
    }
}

impl<T: Copy> Duplicate for Cell<T> {
    fn duplicate(&self, _: &mut Copier) -> Self {
        self.clone()
    }
}

impl<T: Duplicate> Duplicate for RefCell<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        RefCell::new(self.borrow().duplicate(copier))
    }
}

impl<T: Duplicate> Duplicate for Watched<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        Watched::new(self.borrow().duplicate(copier))
    }
}

impl<T: Duplicate> Duplicate for Option<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        self.as_ref().map(|value| value.duplicate(copier))
    }
}

impl<A: Duplicate, B: Duplicate> Duplicate for (A, B) {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        (self.0.duplicate(copier), self.1.duplicate(copier))
    }
}

impl<T: Duplicate, const N: usize> Duplicate for [T; N] {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        self.each_ref().map(|value| value.duplicate(copier))
    }
}

impl<T: Duplicate> Duplicate for Vec<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        self.iter().map(|value| value.duplicate(copier)).collect()
    }
}

impl<T: Duplicate> Duplicate for VecDeque<T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        self.iter().map(|value| value.duplicate(copier)).collect()
    }
}

impl<K: Ord + Clone, T: Duplicate> Duplicate for BTreeMap<K, T> {
    fn duplicate(&self, copier: &mut Copier) -> Self {
        // `collect` would compile a sort for each type.
        let mut copy = BTreeMap::new();
        copy.extend(self.iter().map(|(key, value)| (key.clone(), value.duplicate(copier))));
        copy
    }
}
