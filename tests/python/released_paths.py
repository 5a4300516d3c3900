"""Compiles a use of every public path in rustdoc's JSON against a build of the library. Run by scripts/check-paths.

    python released_paths.py dancu.json libdancu.rmeta
"""

import json
import pathlib
import subprocess
import sys
import tempfile

# A generic function is named without its type arguments, so inference may fail after the path was resolved.
INFERENCE = {"E0282", "E0283", "E0284", "E0790"}
KEYWORDS = {"type", "move", "match", "use", "ref", "in", "where", "final", "override"}

crate = json.loads(pathlib.Path(sys.argv[1]).read_text())
library = pathlib.Path(sys.argv[2])


def item(number):
    return crate["index"].get(str(number))


def escaped(name):
    return f"r#{name}" if name in KEYWORDS else name


def members(path, kind, inner):
    """Uses of the variants, fields, inherent methods and trait items of a type or trait."""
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


def uses(module, path):
    """Uses of everything public in a module, through re-exports too."""
    for child in map(item, module["inner"]["module"]["items"]):
        name = child["name"]
        if "use" in child["inner"]:
            export = child["inner"]["use"]
            name, child = export["name"], item(export["id"])
            if export["is_glob"]:
                yield from uses(child, path)
                continue
        named = f"{path}::{escaped(name)}"
        yield f"use {named} as _;"
        if child is None:  # An item of another crate.
            continue
        ((kind, inner),) = child["inner"].items()
        if kind == "module":
            yield from uses(child, named)
        elif kind in ("struct", "enum", "trait"):
            yield from members(named, kind, inner)


lines = sorted(set(uses(item(crate["root"]), "dancu")))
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
