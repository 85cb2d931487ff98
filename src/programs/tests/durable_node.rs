//! A single node of `g-set` that replaces a file for each element, with bugs by name.

use std::fs::{self, File};
use std::io;

use serde_json::{Value, json};

pub fn main(bug: &str) -> io::Result<()> {
    let saved = if fs::exists("set")? { fs::read("set")? } else { Vec::new() };
    let mut set: Vec<Value> = serde_json::from_slice(&saved).unwrap_or_default();
    if bug == "overflows" && !fs::exists("0")? {
        (0..300).try_for_each(|name| fs::write(name.to_string(), ""))?;
    }
    // After a crash, the file may be only in the page cache.
    let is_broken = match sync(".", bug != "no-folder-sync") {
        Err(_) if bug == "refuses-init" => true,
        result => result.map(|()| false)?,
    };
    for line in io::stdin().lines() {
        let message: Value = serde_json::from_str(&line?)?;
        let (request, kind) = (&message["body"], message["body"]["type"].as_str().unwrap());
        let mut body = json!({ "type": format!("{kind}_ok"), "in_reply_to": request["msg_id"] });
        if is_broken {
            (body["type"], body["code"]) = (json!("error"), json!(11));
        } else if kind == "add" {
            set.push(request["element"].clone());
            save(&set, bug)?;
        } else if kind == "read" {
            body["value"] = json!(set);
        }
        println!("{}", json!({ "src": message["dest"], "dest": message["src"], "body": body }));
    }
    Ok(())
}

fn save(set: &[Value], bug: &str) -> io::Result<()> {
    if bug == "writes-outside" {
        fs::write("../outside", "text")?;
    }
    if bug == "in-place" {
        return fs::write("set", json!(set).to_string());
    } else if bug == "ignores-errors" {
        return save(set, "none").or(Ok(()));
    }
    fs::write("new", json!(set).to_string())?;
    sync("new", bug != "no-file-sync")?;
    fs::rename("new", "set")?;
    sync(".", bug != "no-folder-sync")
}

fn sync(path: &str, is_wanted: bool) -> io::Result<()> {
    if is_wanted { File::open(path)?.sync_all() } else { Ok(()) }
}
