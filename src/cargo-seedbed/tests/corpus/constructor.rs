//! Functions that print before and after `main`.

use std::io::Write;

include!(env!("MARK"));

extern "C" fn set_up() {
    print!("setting up... ");
    std::io::stdout().flush().unwrap();
}

extern "C" fn tear_down() {
    print!("all done");
}

#[used]
#[link_section = ".init_array"]
static SET_UP: extern "C" fn() = set_up;

#[used]
#[link_section = ".fini_array"]
static TEAR_DOWN: extern "C" fn() = tear_down;

tests! {
    fn after_the_constructor_fails() { panic!() }
    fn after_the_constructor_passes() {}
}
