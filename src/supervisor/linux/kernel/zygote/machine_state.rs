//! What a pure start leaves in its namespace: inode numbers, and files in `/proc` and `/sys`.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use super::open_files::Replacement;
use super::{require, unclonable};
use crate::identity::Identity;
use crate::linux::inputs::{Inputs, entries_below};
use crate::linux::kernel::Kernel;
use crate::namespace::Inodes;

enum Contents {
    Directory,
    File(Vec<u8>),
    Link(PathBuf),
}

/// An entry that the tracer has generated for the start.
struct Generated {
    /// The entry's path within the machine's directory.
    name: PathBuf,
    metadata: Metadata,
    contents: Contents,
}

/// The state of a zygote's namespace.
pub(super) struct MachineState {
    /// The generated entries, each after its directory.
    generated: Vec<Generated>,
    /// The machine's other files, each with its path within the machine's directory.
    files: Vec<(Identity, PathBuf)>,
    inodes: Inodes,
    /// The value of [`Namespace::inputs`](crate::namespace::Namespace::inputs).
    executables: Vec<PathBuf>,
}

impl MachineState {
    pub fn of(kernel: &Kernel, inputs: &Inputs) -> io::Result<Self> {
        let private = kernel.private_files().ok_or_else(unclonable)?;
        require(private.copied.borrow().is_empty() && kernel.namespace().report_file.is_none())?;
        let (mut generated, mut files) = (Vec::new(), Vec::new());
        let inodes = private.inodes.borrow().clone();
        for (path, metadata) in entries_below(&private.directory)? {
            let name = path.strip_prefix(&private.directory).map_err(io::Error::other)?.to_owned();
            if !name.parent().is_some_and(|it| it.starts_with("proc") || it.starts_with("sys")) {
                let file = Identity::of(&metadata);
                // A further name of the file may be another file in the state of a clone.
                let is_first = inputs.state.entry_of(file).is_none_or(|it| *it.name == *name);
                files.extend((is_first && inodes.has_number(file)).then_some((file, name)));
                continue;
            }
            require(inputs.state.entry(&name).is_none())?;
            let contents = match metadata.file_type() {
                kind if kind.is_dir() => Contents::Directory,
                kind if kind.is_symlink() => Contents::Link(path.read_link()?),
                _ => Contents::File(fs::read(&path)?),
            };
            generated.push(Generated { name, metadata, contents });
        }
        let executables = kernel.namespace().inputs().into_iter().collect();
        Ok(Self { generated, files, inodes, executables })
    }

    /// Creates the generated entries in the `directory` of a clone's machine.
    pub fn create_files(&self, directory: &Path) -> io::Result<()> {
        self.generated.iter().try_for_each(|Generated { name, metadata, contents }| {
            let path = directory.join(name);
            match contents {
                Contents::Directory => fs::create_dir(&path)?,
                Contents::File(bytes) => fs::write(&path, bytes)?,
                Contents::Link(target) => return symlink(target, &path),
            }
            fs::set_permissions(&path, metadata.permissions())
        })
    }

    /// Undoes `create_files`, as far as that has got.
    pub fn remove_files(&self, directory: &Path) {
        for path in self.generated.iter().rev().map(|entry| directory.join(&entry.name)) {
            let _ = fs::remove_file(&path).or_else(|_| fs::remove_dir(&path));
        }
    }

    /// Gives the files of the clone `kernel` the inode numbers that the start has seen.
    pub fn restore(&self, kernel: &Kernel, open_files: &[Replacement]) {
        let Some(private) = kernel.private_files() else { return };
        let own = |name: &Path| Identity::at(&private.directory.join(name));
        let mut inodes = private.inodes.borrow_mut();
        inodes.continue_numbering(&self.inodes);
        for Generated { name, metadata, .. } in &self.generated {
            let original = Identity::of(metadata);
            if let Some((own, times)) = own(name).zip(self.inodes.times(original)) {
                inodes.set_times(own, times);
                inodes.copy_number(own, &self.inodes, original);
            }
        }
        for (original, name) in &self.files {
            own(name).inspect(|own| inodes.copy_number(*own, &self.inodes, *original));
        }
        for Replacement { original, own } in open_files {
            inodes.copy_number(*own, &self.inodes, *original);
        }
        kernel.namespace().inputs.borrow_mut().extend(self.executables.iter().cloned());
    }
}
