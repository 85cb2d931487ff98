//! Tests that share a file outside the workspace, and so pass only if they take turns.

include!(env!("MARK"));

fn use_settings(text: &str) {
    std::fs::write("../settings", text).unwrap();
    (0..200).for_each(|_| std::thread::sleep(std::time::Duration::from_micros(100)));
    assert_eq!(std::fs::read_to_string("../settings").unwrap(), text);
}

tests! {
    fn serial_a() { use_settings("a") }
    fn serial_b() { use_settings("b") }
}
