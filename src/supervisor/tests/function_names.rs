//! A preemption point has the same names of functions under both manglings of rustc.

use seedbed_supervisor::Site;
use serde_json::json;

/// The name that a trace's `function` has when it is read, as a site's function and as its caller.
fn as_read(function: &str) -> String {
    let stored = json!({
        "address": 0, "code": 0, "file": "a", "offset": 0, "kind": "atomic",
        "function": function, "callers": [function],
    });
    let site: Site = serde_json::from_value(stored).unwrap();
    assert_eq!(site.function.as_ref(), site.callers.first());
    site.function.unwrap()
}

#[test]
fn both_manglings_give_one_name() {
    for [legacy, v0, plain] in [
        ["a::f", "a::f::<u8, fn(u8) -> a::B<u8>>", "a::f"],
        ["a::B::f", "<a::B>::f", "a::B::f"],
        ["a::c::<impl a::B<K>>::f", "<a::B<u8>>::f", "a::B<_>::f"],
        ["a::B<K>::f::{{closure}}", "<a::B<u8>>::f::<u8>::{closure#12}", "a::B<_>::f::{{closure}}"],
        ["<a::B<K> as c::D<V>>::f", "<a::B<u8> as c::D<u8>>::f", "<a::B<_> as c::D<_>>::f"],
        ["a::e::<impl c::D for a::B>::f", "<a::B as c::D>::f", "<a::B as c::D>::f"],
        ["core::slice::<impl [T]>::iter", "<[a::B]>::iter", "core::slice::iter"],
        ["core::ptr::mut_ptr::<impl *mut T>::read", "<*mut a::B>::read", "core::ptr::read"],
        ["a::T::{{constant}}::f", "a::T::{K#0}::f", "a::T::{{constant}}::f"],
        ["a::f::{{closure}}", "a::f::{closure#0}<i32>", "a::f::{{closure}}"],
        [
            "core::sync::atomic::AtomicUsize::swap",
            "<core::sync::atomic::Atomic<usize>>::swap",
            "core::sync::atomic::Atomic<_>::swap",
        ],
        [
            "<T as core::convert::Into<U>>::into",
            "<a::B as core::convert::Into<u8>>::into",
            "core::convert::Into::into",
        ],
        ["core::num::<impl u8>::pow", "<u8>::pow", "core::primitive::u8::pow"],
        [
            "core::ptr::drop_in_place<a::Guard<u8>>",
            "core::ptr::drop_glue::<a::Guard<u8>>",
            "core::ptr::drop_glue<a::Guard<_>>",
        ],
        [
            "core::ops::function::FnOnce::call_once{{vtable.shim}}",
            "<a::f::{closure#0} as core::ops::function::FnOnce<()>>::call_once::{shim:vtable#0}",
            "core::ops::function::FnOnce::call_once",
        ],
    ] {
        assert_eq!([legacy, v0, plain].map(as_read), [plain; 3]);
    }
}

#[test]
fn other_names_stay_as_they_are() {
    for name in ["main.F[go.shape.chan<- int].func1", "_ZN1a1fEv", "a::<b", "a::b>"] {
        assert_eq!(as_read(name), name);
    }
    let deep = format!("{}a::B{}::f", "<".repeat(100_000), ">".repeat(100_000));
    assert!(as_read(&deep).ends_with("::f"));
}
