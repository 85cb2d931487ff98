//! Faults at system calls: crash tests of two closures, and aimed faults in clusters.

use std::fs::{self, File};
use std::io::{self, Write};

use seedbed_cluster::{Client, Cluster, CrashTest, Fault, FileSystem};

use crate::service::{PORT, ask, count, serve, short};

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "after a crash, the check panics"]
fn a_config_survives_a_crash() {
    CrashTest::new(
        |promises| fs::write("config", "new").map(|()| promises.make("saved")),
        |promises| {
            let text = fs::read_to_string("config").unwrap();
            assert!(text == "new" || text == "old" && promises.is_empty(), "it is `{text}`");
        },
    )
    .setup(|| fs::write("config", "old"))
    .assert_holds();
}

/// Replaces the file `path` by a rename, and syncs the file and its folder as far as `syncs` says.
fn replace(path: &str, text: &str, syncs: [bool; 2]) -> io::Result<()> {
    let mut file = File::create("next")?;
    file.write_all(text.as_bytes())?;
    if syncs[0] {
        file.sync_all()?;
    }
    fs::rename("next", path)?;
    if syncs[1] { File::open(".")?.sync_all() } else { Ok(()) }
}

fn replacing(syncs: [bool; 2]) -> CrashTest {
    let check = |promises: Vec<String>| match &*fs::read_to_string("config").unwrap() {
        "old" => assert!(promises.is_empty(), "the promise is broken"),
        text => assert_eq!(text, "new", "the file is damaged"),
    };
    CrashTest::new(move |it| replace("config", "new", syncs).map(|()| it.make("saved")), check)
        .setup(|| fs::write("config", "old"))
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_replaced_file_needs_a_sync_of_itself_and_one_of_its_folder() {
    replacing([false, false]).without_power_loss().assert_holds();
    replacing([true, false]).assert_fails("the promise is broken");
    replacing([false, true]).assert_fails("the file is damaged");
    replacing([false, true]).file_system(FileSystem::Posix).assert_fails("the file is damaged");
    replacing([true, true]).file_system(FileSystem::Posix).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "the check can't fail"]
fn a_crash_test_that_checks_nothing_is_vacuous() {
    CrashTest::new(|promises| fs::write("f", "a").map(|()| promises.make(1)), |_| ())
        .assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "only a sample"]
fn a_sample_of_the_points_does_not_pass() {
    replacing([true, true]).max_points(2).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_command_may_panic_at_a_disk_error_but_may_not_ignore_it() {
    let test = |handle: fn(io::Result<()>)| {
        CrashTest::new(
            move |promises| {
                handle(replace("config", "new", [true; 2]));
                promises.make("saved");
            },
            |promises| assert!(promises.is_empty() || fs::exists("config").unwrap(), "it is lost"),
        )
    };
    test(Result::unwrap).assert_holds();
    test(drop).fail_fast().assert_fails("it is lost");
    test(drop).disk_errors(false).assert_holds();
    test(drop).without_power_loss().assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_recovery_that_writes_in_place_fails_if_it_is_crashed() {
    let test = |rewrite: fn(&str) -> io::Result<()>| {
        let check = move |promises: Vec<String>| {
            let text = fs::read_to_string("config").unwrap_or_default();
            assert!(promises.is_empty() || text == "new", "it is lost");
            rewrite(&text)
        };
        CrashTest::new(|it| replace("config", "new", [true; 2]).map(|()| it.make("saved")), check)
            .without_power_loss()
    };
    test(|text| fs::write("config", text)).assert_holds();
    test(|text| fs::write("config", text)).crash_recovery(2).assert_fails("it is lost");
    test(|text| replace("config", text, [true; 2])).crash_recovery(2).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[should_panic = "give the store a relative path"]
fn a_store_in_a_temporary_folder_gets_the_remedy() {
    let folder = tempfile::tempdir().unwrap();
    let [written, read] = [(); 2].map(|()| folder.path().join("config"));
    CrashTest::new(
        |it| fs::write(written, "new").map(move |()| it.make(1)),
        |_| fs::read(read).map(drop),
    )
    .assert_holds();
}

async fn expect_rising_counts(mut client: Client) {
    let mut last = 0;
    while let Some(step) = client.next().await {
        if let Some(answer) = ask("").await {
            assert!(answer.parse::<u64>().unwrap() > last, "a count is repeated");
            last = answer.parse().unwrap();
            step.ok();
        }
    }
}

fn counter(handle: fn(&str) -> String) -> Cluster {
    let cluster = short().servers(["s1"], PORT, async move |node| serve(node, handle).await);
    cluster.clients(1, expect_rising_counts)
}

/// Counts in a file that is emptied before each write. No thread waits between the two calls.
fn count_in_place(_: &str) -> String {
    let count = fs::read_to_string("count").unwrap_or_default().parse().unwrap_or(0) + 1_u64;
    fs::write("count", count.to_string()).unwrap();
    count.to_string()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_crash_falls_between_two_system_calls_unless_that_point_is_spared() {
    let cluster = || counter(count_in_place).faults([Fault::Crash]);
    cluster().simulate(0..8).assert_panics("a count is repeated");
    cluster().spare_point("write count, after truncate count").simulate(0..8).assert_holds();
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_server_may_panic_at_a_disk_error_but_may_not_acknowledge_what_it_loses() {
    let ignores_errors = |_: &str| {
        let mut file = File::options().create(true).append(true).open("count").unwrap();
        let _ = file.write_all(b"x");
        file.metadata().unwrap().len().to_string()
    };
    counter(ignores_errors).faults([Fault::DiskError]).simulate(0..4).assert_panics("is repeated");
    counter(|_| count(true)).faults([Fault::DiskError]).simulate(0..4).assert_holds();
}

/// Appends a record with `append`, drops a torn one before that, and returns the record's number.
fn count_records(append: fn(&mut File, &[u8]) -> io::Result<()>) -> String {
    let mut file = File::options().create(true).append(true).open("count").unwrap();
    let count = file.metadata().unwrap().len() / 6;
    file.set_len(count * 6).and_then(|()| append(&mut file, b"record")).unwrap();
    (count + 1).to_string()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn a_server_must_complete_a_short_write() {
    let simulate = |handle| counter(handle).faults([Fault::DiskError]).simulate(0..8);
    simulate(|_| count_records(|file, bytes| file.write(bytes).map(drop)))
        .assert_panics("is repeated");
    simulate(|_| count_records(File::write_all)).assert_holds();
}

/// Appends to the file `data`, and then to an `index`, which must never be longer.
fn count_with_index(syncs_data: bool) -> String {
    let open = |name| File::options().create(true).append(true).open(name).unwrap();
    let [mut data, mut index] = ["data", "index"].map(open);
    let lengths = [&data, &index].map(|file| file.metadata().unwrap().len());
    assert!(lengths[1] <= lengths[0], "the index is ahead");
    data.write_all(b"x").unwrap();
    if syncs_data {
        data.sync_all().unwrap();
    }
    index.write_all(b"x").and_then(|()| data.sync_all()).and_then(|()| index.sync_all()).unwrap();
    (lengths[1] + 1).to_string()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn the_disk_of_a_service_keeps_data_in_no_order() {
    // Preemptions would give each build other runs, and few runs lose just these bytes.
    let cluster = |handle| counter(handle).faults([Fault::PowerLoss]).preemptions(false);
    let simulate = |handle| cluster(handle).simulate(0..100);
    simulate(|_| count_with_index(false)).assert_panics("the index is ahead");
    simulate(|_| count_with_index(true)).assert_holds();
}
