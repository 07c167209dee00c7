"""Plants changes in a small crate and checks the guard's findings, using the real rustdoc."""

import contextlib
import io
import subprocess
import tempfile
import unittest
from pathlib import Path

from .__main__ import check
from .compare import breaking_changes
from .extract import extract
from .model import Api
from .rustdoc import FLAGS

# Each case is a module: its source before, its source after, and part of the expected finding.
BREAKING = {
    "removal": ("pub fn f() {}", "", "f(): removed"),
    "hidden_removal": ("#[doc(hidden)] pub struct S;", "", "S: removed"),
    "private_method": ("pub struct S; impl S { pub fn f() {} }", "pub struct S; impl S { fn f() {} }", "f: removed"),
    "new_variant": ("pub enum E { A }", "pub enum E { A, B }", "gained variant B"),
    "lost_variant": ("pub enum E { A, B }", "pub enum E { A }", "variant B: removed"),
    "variant_field": ("pub enum E { A(u8) }", "pub enum E { A(u8, u8) }", "gained field 1"),
    "new_field": ("pub struct S {}", "pub struct S { pub a: u8 }", "gained field a"),
    "private_field": ("pub struct S {}", "pub struct S { a: u8 }", "lost exhaustive"),
    "field_type": ("pub struct S(pub u8);", "pub struct S(pub u16);", "from u8 to u16"),
    "non_exhaustive": ("pub enum E { A }", "#[non_exhaustive] pub enum E { A }", "lost exhaustive"),
    "signature": ("pub fn f(a: u8) {}", "pub fn f(a: &u8) {}", "to function(&u8)"),
    "bound": ("pub fn f<T>() {}", "pub fn f<T: Copy>() {}", "now requires $0: core::Copy"),
    "sized": ("pub fn f<T: ?Sized>() {}", "pub fn f<T>() {}", "lost $0: ?core::Sized"),
    "const_fn": ("pub const fn f() {}", "pub fn f() {}", "lost const"),
    "required_item": ("pub trait T {}", "pub trait T { fn f(&self); }", "now requires item f"),
    "lost_default": ("pub trait T { const C: u8 = 0; }", "pub trait T { const C: u8; }", "now requires item C"),
    "supertrait": ("pub trait T {}", "pub trait T: Send {}", "now requires core::Send"),
    "dyn_trait": ("pub trait T {}", "pub trait T { fn f() {} }", "lost dyn-compatible"),
    "trait_impl": ("#[derive(Clone)] pub struct S;", "pub struct S;", "impl core::Clone: removed"),
    "blanket_impl": ("pub trait T {} impl<X> T for X {}", "pub trait T {}", "T: removed"),
    "auto_trait": ("pub struct S(u8);", "pub struct S(std::rc::Rc<u8>);", "impl core::Send: removed"),
    "auto_bound": ("pub struct S<T>(T);", "pub struct S<T>(std::sync::Arc<T>);", "Send: now requires $0: core::Sync"),
    "alias": ("pub enum E { A }", "pub enum F { A } pub type E = F;", "became a type alias"),
    "split": ("pub struct A; pub use A as B;", "pub struct A; pub struct B;", "no longer the same type"),
    "changed_in_move": ("pub struct Moved(pub u16);", "pub use base::Moved;", "from u16 to u8"),
    "unnameable": (
        "mod m { pub struct U(pub u8); } pub fn f(u: m::U) {}",
        "mod m { pub struct U(u8); } pub fn f(u: m::U) {}",
        "_::U field 0: removed",
    ),
}

COMPATIBLE = {
    "addition": ("", "pub fn f() {}"),
    "hidden": ("pub fn f() {}", "#[doc(hidden)] pub fn f() {}"),
    "open_enum": ("#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }"),
    "open_struct": ("pub struct S { a: u8 }", "pub struct S { pub a: u8, pub b: u8 }"),
    "provided_item": ("pub trait T {}", "pub trait T { fn f(&self) {} }"),
    "relaxed_bound": ("pub fn f<T: Copy + Send>(a: T) {}", "pub fn f<U>(b: U) where U: Copy {}"),
    "renamed": ("pub enum E { A } pub fn f(e: E) {}", "pub enum F { A } pub use F as E; pub fn f(e: F) {}"),
    "aliased": ("pub fn f(a: Vec<u8>) {}", "pub type L<T> = Vec<T>; pub fn f(a: L<u8>) {}"),
    "glob": ("pub struct S;", "mod m { pub struct S; } pub use m::*;"),
    "moved": ("pub struct Moved(pub u8); pub fn f(m: Moved) {}", "pub use base::Moved; pub fn f(m: Moved) {}"),
    "moved_module": ("pub mod public { pub fn f() {} }", "pub use base::public;"),
}

BASE = "mod private { pub struct Moved(pub u8); } pub use private::Moved; pub mod public { pub fn f() {} }"


def api_of(modules: dict[str, str]) -> Api:
    """Documents a crate of these modules, together with its dependency `base`."""
    rustdoc = [str(Path(__file__).resolve().with_name("unstable-rustdoc")), *FLAGS, "--out-dir=."]
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "base.rs").write_text(BASE)
        Path(directory, "top.rs").write_text(
            "\n".join(f"pub mod {name} {{ {code} }}" for name, code in modules.items())
        )
        for command in (
            ["rustc", "--emit=metadata", "base.rs"],
            [*rustdoc, "base.rs"],
            [*rustdoc, "--extern=base=libbase.rmeta", "top.rs"],
        ):
            subprocess.run([*command, "--edition=2024", "--crate-type=lib"], cwd=directory, check=True)
        return extract(Path(directory).glob("*.json"))


class GuardTest(unittest.TestCase):
    def test_reports_breaking_changes(self) -> None:
        old = api_of({name: before for name, (before, _, _) in BREAKING.items()})
        new = api_of({name: after for name, (_, after, _) in BREAKING.items()})
        changes = breaking_changes(old, new)
        for name, (_, _, expected) in BREAKING.items():
            with self.subTest(name):
                self.assertIn(
                    expected, "\n".join(line for line in changes if line.startswith((f"top::{name}::", "_::")))
                )

    def test_accepts_compatible_changes(self) -> None:
        old = api_of({name: before for name, (before, _) in COMPATIBLE.items()})
        new = api_of({name: after for name, (_, after) in COMPATIBLE.items()})
        self.assertEqual(breaking_changes(old, new), [])

    def test_passes_only_if_the_exceptions_match(self) -> None:
        old, new = api_of({"m": "pub fn f() {}"}), api_of({"m": ""})
        with tempfile.TemporaryDirectory() as directory, contextlib.redirect_stdout(io.StringIO()):
            releases = Path(directory)
            old.save(releases / "v1.json.xz")
            self.assertTrue(check(old, releases))
            self.assertFalse(check(new, releases))
            (releases / "v1.exceptions").write_text("# A reason.\ntop::m::f(): removed\n")
            self.assertTrue(check(new, releases))
            self.assertFalse(check(old, releases))
