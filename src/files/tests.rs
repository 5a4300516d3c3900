//! Tests that every operation is atomic and durable.

use std::cell::RefCell;
use std::os::unix::fs::PermissionsExt;

use super::testing::unsynced_by;
use super::*;

#[test]
fn operations_are_durable_unlike_those_of_the_standard_library() {
    let root = tempfile::tempdir().unwrap();
    let [file, nested, moved] = ["file", "a/b/c", "a/b/c/file"].map(|name| root.path().join(name));
    let durable = |work: &dyn Fn() -> io::Result<()>| unsynced_by(root.path(), || work().unwrap()).is_empty();
    assert!(durable(&|| Replacement::new(&file)?.write(b"new")));
    assert!(durable(&|| Replacement::named(&file, &temporary_name(&file), 0o600)?.write(b"again")));
    assert!(durable(&|| create_directory(&nested, 0o700)));
    assert!(durable(&|| rename(&file, &moved)));
    assert!(durable(&|| remove_file(&moved)));
    assert!(durable(&|| remove_file(&moved)), "a missing file is no error");

    assert!(!durable(&|| fs::write(&file, b"new")));
    assert!(!durable(&|| fs::rename(&file, &moved)));
    assert!(!durable(&|| fs::remove_file(&moved)));
    assert!(!durable(&|| fs::create_dir(&file)));
}

#[test]
fn file_has_its_former_content_until_the_new_one_is_complete() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("file");
    fs::write(&path, "old").unwrap();
    let (replacement, seen) = (Replacement::new(&path).unwrap(), RefCell::new(Vec::new()));
    replacement.file().write_all(b"new").unwrap();
    replacement.commit_with(|step| seen.borrow_mut().push((step, fs::read(&path).unwrap()))).unwrap();
    assert_eq!(seen.take(), [(Step::Written, b"old".to_vec()), (Step::Renamed, b"new".to_vec())]);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn abandoned_or_failed_replacement_leaves_nothing_behind() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("taken");
    fs::create_dir(&path).unwrap();
    drop(Replacement::named(&path, &temporary_name(&path), 0o600).unwrap());
    Replacement::new(&path).unwrap().write(b"new").unwrap_err();
    assert_eq!(fs::read_dir(root.path()).unwrap().count(), 1);
}

#[test]
fn file_without_a_directory_is_in_the_current_one() {
    for (path, parent) in [("secret", "."), ("./secret", "."), ("a/secret", "a"), ("/secret", "/")] {
        assert_eq!(parent_of(Path::new(path)), Path::new(parent), "{path}");
    }
}

#[test]
fn temporary_name_keeps_the_extension() {
    for (path, temporary) in
        [("a/CURRENT", "a/CURRENT.tmp"), ("raft.mark", "raft.mark.tmp"), (".a", ".a.tmp")]
    {
        assert_eq!(temporary_name(Path::new(path)), Path::new(temporary));
    }
}
