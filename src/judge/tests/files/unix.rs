//! Outputs keep their modes and links, and may be pipes, devices or open files.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use super::{TEXT, folder, names, save};

fn run(program: &str, args: &[&str], path: &Path) -> bool {
    Command::new(program).args(args).arg(path).status().expect("it runs").success()
}

#[test]
fn a_regular_file_is_replaced_as_a_whole_and_keeps_its_mode() {
    let (all, path) = folder();
    let (old, new) = (path("old"), path("new"));
    fs::write(&old, "something longer than the text").unwrap();
    for mode in [0o600, 0o640, 0o755] {
        fs::set_permissions(&old, PermissionsExt::from_mode(mode)).unwrap();
        let mut reader = File::open(&old).unwrap();
        let before = fs::read_to_string(&old).unwrap();
        save(&old).unwrap();
        assert_eq!(fs::read_to_string(&old).unwrap(), TEXT);
        assert_eq!(fs::metadata(&old).unwrap().mode() & 0o7777, mode);
        let mut seen = String::new();
        reader.read_to_string(&mut seen).unwrap();
        assert_eq!(seen, before, "who reads the old file reads all of it");
    }
    // A new file has the mode that any program gives it.
    save(&new).unwrap();
    fs::write(path("other"), "").unwrap();
    let mode = |name| fs::metadata(path(name)).unwrap().mode();
    assert_eq!(mode("new"), mode("other"));
    assert_eq!(names(&all), 3, "nothing else is left");
}

#[test]
fn links_are_followed() {
    let (_all, path) = folder();
    fs::create_dir(path("deep")).unwrap();
    fs::write(path("deep/file"), "old").unwrap();
    symlink("deep/file", path("link")).unwrap();
    symlink("link", path("chain")).unwrap();
    symlink("deep/missing", path("dangling")).unwrap();
    symlink(path("deep/absolute"), path("whole")).unwrap();
    let ends = [("chain", "file"), ("dangling", "missing"), ("whole", "absolute")];
    for (link, file) in ends {
        save(&path(link)).unwrap();
        assert!(path(link).is_symlink(), "{link} was replaced");
        assert_eq!(fs::read_to_string(path("deep").join(file)).unwrap(), TEXT, "{link}");
    }
    symlink("b", path("a")).unwrap();
    symlink("a", path("b")).unwrap();
    let error = save(&path("a")).unwrap_err().to_string();
    assert_eq!(error, "its symbolic links form a loop");
}

#[test]
fn a_file_with_two_names_keeps_both() {
    let (_all, path) = folder();
    fs::write(path("one"), "something longer than the text").unwrap();
    fs::hard_link(path("one"), path("two")).unwrap();
    save(&path("one")).unwrap();
    assert_eq!(fs::read_to_string(path("two")).unwrap(), TEXT);
}

#[test]
fn a_pipe_gets_the_text_and_its_reader_the_end() {
    let (all, path) = folder();
    let pipe = path("pipe");
    assert!(run("mkfifo", &[], &pipe));
    let reader = std::thread::spawn({
        let pipe = pipe.clone();
        move || fs::read_to_string(pipe).unwrap()
    });
    save(&pipe).unwrap();
    assert_eq!(reader.join().unwrap(), TEXT);
    assert!(fs::metadata(&pipe).unwrap().file_type().is_fifo());
    assert_eq!(names(&all), 1);
}

/// A null device and a full one. Who may not make devices can't break any, either.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_device_stays_one() {
    let (all, path) = folder();
    let (null, full) = (path("null"), path("full"));
    let made = [(&null, "3"), (&full, "7")].map(|(device, number)| {
        let made = Command::new("mknod").arg(device).args(["c", "1", number]).output();
        made.expect("it runs").status.success() && File::open(device).is_ok()
    });
    if made != [true; 2] {
        println!("devices can't be made here");
        return;
    }
    save(&null).unwrap();
    assert_eq!(save(&full).unwrap_err().kind(), io::ErrorKind::StorageFull);
    for device in [null, full] {
        assert!(fs::metadata(device).unwrap().file_type().is_char_device());
    }
    assert_eq!(names(&all), 2);
}

/// An open file, as `/dev/stdout` is one. The text is added where the file ends.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn an_open_file_is_written_where_it_goes_on() {
    let (_all, path) = folder();
    fs::write(path("file"), "before\n").unwrap();
    let open = File::options().append(true).open(path("file")).unwrap();
    let number = std::os::fd::AsRawFd::as_raw_fd(&open);
    symlink(format!("/proc/self/fd/{number}"), path("link")).unwrap();
    save(&path("link")).unwrap();
    (&open).write_all(b"after\n").unwrap();
    assert_eq!(fs::read_to_string(path("file")).unwrap(), format!("before\n{TEXT}after\n"));
    assert!(path("link").is_symlink());
}
