"""Compiles a use of every public path in rustdoc's JSON against a build of the library. Run by scripts/compatibility/check-paths.

    python released_paths.py DIRECTORY libdancu.rmeta

DIRECTORY has a JSON file for each crate of the workspace.
"""

import json
import pathlib
import subprocess
import sys
import tempfile

# A generic function is named without its type arguments, so inference may fail after the path was resolved.
INFERENCE = {"E0282", "E0283", "E0284", "E0790"}
KEYWORDS = {"type", "move", "match", "use", "ref", "in", "where", "final", "override"}


class Crate:
    """The JSON of one crate. An item's number is valid only within it."""

    def __init__(self, file):
        self.json = json.loads(file.read_text())
        paths = self.json["paths"].items()
        self.numbers = {(*it["path"], it["kind"]): number for number, it in paths if it["crate_id"] == 0}

    def item(self, number):
        return self.json["index"].get(str(number))

    def definition(self, number):
        """The crate that defines an item, and the item. The item is None if that crate is not in the workspace."""
        if found := self.item(number):
            return self, found
        summary = self.json["paths"].get(str(number))
        if summary is None or summary["path"][0] not in crates:
            return None, None
        crate = crates[summary["path"][0]]
        return crate, crate.json["index"][crate.numbers[(*summary["path"], summary["kind"])]]


crates = {file.stem: Crate(file) for file in pathlib.Path(sys.argv[1]).glob("dancu*.json")}
library = pathlib.Path(sys.argv[2])


def escaped(name):
    return f"r#{name}" if name in KEYWORDS else name


def members(crate, path, kind, inner):
    """Uses of the variants, fields, inherent methods and trait items of a type or trait."""
    item = crate.item
    if kind == "trait":
        for member in map(item, inner["items"]):
            if "function" in member["inner"] or "assoc_const" in member["inner"]:
                yield f"const _: fn() = || {{ let _ = {path}::{escaped(member['name'])}; }};"
        return
    for variant in map(item, inner.get("variants", [])):
        yield f"use {path}::{variant['name']} as _;"
    parameters = inner["generics"]["params"]
    placeholders = ", ".join("'_" if "lifetime" in parameter["kind"] else "_" for parameter in parameters)
    plain = inner.get("kind", {}).get("plain", {}) if isinstance(inner.get("kind"), dict) else {}
    for field in map(item, plain.get("fields", [])):
        yield f"const _: fn() = || {{ let _ = |it: &{path}<{placeholders}>| {{ let _ = &it.{escaped(field['name'])}; }}; }};"
    for block in (item(number)["inner"]["impl"] for number in inner["impls"]):
        if block["trait"] is None:
            for member in map(item, block["items"]):
                yield f"const _: fn() = || {{ let _ = {path}::{escaped(member['name'])}; }};"


def uses(crate, item, path):
    """Uses of everything public in a module, type or trait, through re-exports too."""
    ((kind, inner),) = item["inner"].items()
    if kind in ("struct", "enum", "trait"):
        yield from members(crate, path, kind, inner)
    if kind != "module":
        return
    for child in map(crate.item, inner["items"]):
        owner, name = crate, child["name"]
        if export := child["inner"].get("use"):
            (owner, child), name = crate.definition(export["id"]), export["name"]
            if export["is_glob"]:
                yield from uses(owner, child, path)
                continue
        named = f"{path}::{escaped(name)}"
        yield f"use {named} as _;"
        if child is not None:
            yield from uses(owner, child, named)


root = crates["dancu"]
lines = sorted(set(uses(root, root.item(root.json["root"]), "dancu")))
with tempfile.TemporaryDirectory() as directory:
    rustc = ["rustc", "-", "--edition=2024", "--crate-type=lib", "--emit=metadata", "--out-dir", directory, "--cap-lints=allow"]
    rustc += ["--error-format=json", "--extern", f"dancu={library}", "-L", f"dependency={library.parent}"]
    output = subprocess.run(rustc, input="\n".join(lines), text=True, capture_output=True, check=False).stderr
errors = [message for message in map(json.loads, output.splitlines()) if message["level"] == "error"]
broken = [
    error
    for error in errors
    if (error["code"] or {}).get("code") not in INFERENCE and not error["message"].startswith("aborting due to")
]
for error in broken:
    print(error["rendered"], file=sys.stderr)
print(f"{len(lines)} paths, {len(broken)} broken")
sys.exit(1 if broken or not lines else 0)
