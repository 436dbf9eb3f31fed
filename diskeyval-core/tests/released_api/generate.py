"""Writes `tests/released_api/names.rs` of each package from the sources of a release.

    python3 diskeyval-core/tests/released_api/generate.py DIRECTORY_OF_THE_RELEASE [OTHER_ROOT_FOR_THE_OUTPUT]

The output names every public path, and uses every function, field, variant and trait with its released signature.
Rustdoc's JSON output is the source. A stable compiler writes it with RUSTC_BOOTSTRAP, which this script sets.
"""

import json
import os
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# An item gets the first of these feature sets that has it. Mutants are not for programs.
FEATURES = {
    "core": ["", "tls", "ring", "host", "dev-certs", "inspect", "host,inspect"],
    "mio": ["", "dev-certs", "parsers"],
    "smol": ["", "dev-certs"],
    "sim": ["", "processes", "timeline", "testing", "simulator", "proptest", "arbitrary", "conformance"],
}

PRELUDE = {
    "AsRef", "Box", "Clone", "Copy", "Default", "DoubleEndedIterator", "Eq", "Extend", "Fn", "FnMut", "FnOnce",
    "From", "FromIterator", "Future", "Into", "IntoIterator", "Iterator", "Option", "Ord", "PartialEq",
    "PartialOrd", "Result", "Send", "Sized", "String", "Sync", "TryFrom", "Unpin", "Vec",
}

# The public paths of foreign items, where `CRATE::NAME` or `std::MODULE::NAME` is wrong.
FOREIGN = {
    "AsFd": "std::os::fd::AsFd",
    "AtomicBool": "std::sync::atomic::AtomicBool",
    "AtomicU64": "std::sync::atomic::AtomicU64",
    "CryptoProvider": "rustls::crypto::CryptoProvider",
    "CertificateDer": "rustls::pki_types::CertificateDer",
    "DeserializeOwned": "serde::de::DeserializeOwned",
    "PrivateKeyDer": "rustls::pki_types::PrivateKeyDer",
    "Receiver": "std::sync::mpsc::Receiver",
    "Sender": "std::sync::mpsc::Sender",
    "ServerName": "rustls::pki_types::ServerName",
    "Source": "mio::event::Source",
    "Strategy": "proptest::strategy::Strategy",
    "Stream": "futures_lite::Stream",
    "UnixStream": "std::os::unix::net::UnixStream",
    "ValueTree": "proptest::strategy::ValueTree",
}

# Programs cannot name these traits, or do not rely on them.
UNCHECKED_TRAITS = {"Drop", "Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}

# Items that exist on Unix only.
UNIX = ["std::os::", "mio::event::Source", "break_connections"]

# Types that have private fields on some systems.
OPAQUE = {"api::host::Clock"}


class Crate:
    """The documentation of one package with one set of features."""

    def __init__(self, doc: Json, parts: list["Crate"]) -> None:
        self.index: Json = doc["index"]
        self.paths: Json = doc["paths"]
        self.root: Json = self.index[str(doc["root"])]
        # The items of the parts, by the place of their definition.
        self.of_parts = {part.place(one): (part, item) for part in parts for one, item in part.index.items() if one in part.paths}
        # The shortest public path of each item, by the place of its definition.
        self.public: dict[str, str] = {}
        self.own_type = "Self"

    def place(self, item_id: int | str) -> str:
        summary = self.paths.get(str(item_id))
        return f"{summary['kind']} {'::'.join(summary['path'])}" if summary else ""

    def walk(self, module: Json, prefix: str) -> Iterator[tuple[str, "Crate", Json]]:
        """Yields each public path with its crate and its item. The item is empty unless this crate or a part defines it."""
        for child in self.items(module["inner"]["module"]["items"]):
            name, owner, item = child["name"], self, child
            if use := child["inner"].get("use"):
                name = use["name"]
                owner, item = self.of_parts.get(self.place(use["id"]), (self, self.index.get(str(use["id"]), {})))
                if use["is_glob"]:
                    yield from owner.walk(item, prefix)
                    continue
            yield f"{prefix}::{name}", owner, item
            if item and "module" in item["inner"]:
                yield from owner.walk(item, f"{prefix}::{name}")

    def public_paths(self, prefix: str) -> dict[str, str]:
        exports = sorted(self.walk(self.root, prefix), key=lambda export: -export[0].count("::"))
        return {owner.place(item["id"]): path for path, owner, item in exports if item}

    def items(self, ids: list[int | None]) -> list[Json]:
        return [self.index[str(one)] for one in ids if str(one) in self.index]

    def path(self, path: Json) -> str:
        parts = self.paths[str(path["id"])]["path"]
        name, is_std = parts[-1], parts[0] in ("core", "alloc", "std")
        if parts[0].startswith("diskeyval"):
            text = self.public.get(self.place(path["id"]), "_")
        elif is_std and name in PRELUDE and parts[1] not in ("io", "fmt"):
            text = name
        elif parts[0] == "proptest" and name == "Arbitrary":
            text = "proptest::arbitrary::Arbitrary"
        elif name in FOREIGN:
            text = FOREIGN[name]
        else:
            text = f"std::{parts[1]}::{name}" if is_std else f"{parts[0].removesuffix('_core')}::{name}"
        return text if text == "_" else text + self.arguments(path["args"])

    def arguments(self, args: Json | None) -> str:
        if not args:
            return ""
        if call := args.get("parenthesized"):
            output = f" -> {self.type(call['output'])}" if call["output"] else ""
            return f"({', '.join(map(self.type, call['inputs']))}){output}"
        angle = args["angle_bracketed"]
        given = [arg.get("lifetime") or self.type(arg["type"]) for arg in angle["args"]]
        for constraint in angle["constraints"]:
            name, binding = constraint["name"], constraint["binding"]
            if "equality" in binding:
                given.append(f"{name} = {self.type(binding['equality']['type'])}")
            else:
                given.append(f"{name}: {self.bounds(binding['constraint'])}")
        return f"<{', '.join(given)}>" if given else ""

    def bounds(self, bounds: list[Json]) -> str:
        def one(bound: Json) -> str:
            if "outlives" in bound:
                return str(bound["outlives"])
            trait = bound["trait_bound"]
            names = ", ".join(param["name"] for param in trait["generic_params"])
            maybe = "?" if trait["modifier"] == "maybe" else ""
            return (f"for<{names}> " if names else "") + maybe + self.path(trait["trait"])

        return " + ".join(one(bound) for bound in bounds if "use" not in bound)

    def type(self, of: Json) -> str:
        [(kind, inner)] = of.items()
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "generic":
                return self.own_type if inner == "Self" else str(inner)
            case "primitive":
                return "!" if inner == "never" else str(inner)
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' if len(inner) == 1 else ''})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "borrowed_ref":
                target = self.type(inner["type"])
                target = f"({target})" if target.startswith(("dyn ", "impl ")) and " + " in target else target
                lifetime = f"{inner['lifetime']} " if inner["lifetime"] else ""
                return f"&{lifetime}{'mut ' if inner['is_mutable'] else ''}{target}"
            case "dyn_trait":
                traits = [self.path(trait["trait"]) for trait in inner["traits"]]
                return "dyn " + " + ".join(traits + ([inner["lifetime"]] if inner["lifetime"] else []))
            case "function_pointer":
                output = f" -> {self.type(inner['sig']['output'])}" if inner["sig"]["output"] else ""
                return f"fn({', '.join(self.type(arg) for _, arg in inner['sig']['inputs'])}){output}"
            case "qualified_path":
                return f"{self.type(inner['self_type'])}::{inner['name']}"
        raise ValueError(f"no rule for the type {of}")

    def generics(self, *all_generics: Json) -> tuple[str, str]:
        """Returns the list of parameters and the `where` clause."""
        lifetimes, types, clauses = [], [], []
        for generics in all_generics:
            for param in generics["params"]:
                if "lifetime" in param["kind"]:
                    lifetimes.append(param["name"])
                elif not param["kind"]["type"]["is_synthetic"]:
                    bounds = self.bounds(param["kind"]["type"]["bounds"])
                    types.append(f"{param['name']}: {bounds}" if bounds else param["name"])
            for clause in generics["where_predicates"]:
                bound = clause["bound_predicate"]
                clauses.append(f"{self.type(bound['type'])}: {self.bounds(bound['bounds'])}")
        params = ", ".join(lifetimes + types)
        return f"<{params}>" if params else "", f" where {', '.join(clauses)}" if clauses else ""

    def call(self, name: str, callee: str, function: Json, *outer: Json) -> str:
        """Returns a function that calls another one with its released signature."""
        params, clauses = self.generics(*outer, function["generics"])
        inputs = [self.type(of) for _, of in function["sig"]["inputs"]]
        if any(re.search(r"(?<!')\b_\b", of) for of in inputs):
            return f"// `{callee}` takes a type that programs cannot name."
        names = "abcdefghijk"[: len(inputs)]
        explicit = [param["name"] for param in type_params(function["generics"])]
        call = callee + (f"::<{', '.join(explicit)}>" if explicit else "") + f"({', '.join(names)})"
        output = self.type(function["sig"]["output"]) if function["sig"]["output"] else "()"
        is_async = function["header"]["is_async"]
        body = f"let _{'' if 'impl ' in output else ': ' + output} = {call}{'.await' if is_async else ''};"
        arguments = ", ".join(f"{arg}: {of}" for arg, of in zip(names, inputs, strict=True))
        return f"{'async ' if is_async else ''}fn {name}{params}({arguments}){clauses} {{ {body} }}"

    def pattern(self, path: str, item: Json, kind: Json | str) -> str:
        """Returns a match arm that checks the fields of a struct or variant."""
        ids: list[int | None] = []
        is_open = "non_exhaustive" in item["attrs"]
        if isinstance(kind, dict):
            [shape] = kind.values()
            ids = shape if isinstance(shape, list) else shape["fields"]
            is_open |= None in ids if isinstance(shape, list) else shape["has_stripped_fields"]
        fields = [(field["name"], self.type(field["inner"]["struct_field"])) for field in self.items(ids)]
        bound = [f"{name}: _{name}" if name.isdigit() else name for name, _ in fields] + [".."] * is_open
        checks = " ".join(f"let _: &{of} = {'_' * name.isdigit()}{name};" for name, of in fields)
        return f"{path} {{ {', '.join(bound)} }} => {{ {checks} }}".replace("{  }", "{}")

    def of_type(self, path: str, item: Json) -> Iterator[str]:
        [(kind, inner)] = item["inner"].items()
        if kind == "struct":
            arms = [self.pattern(path, item, inner["kind"])]
        else:
            variants = self.items(inner["variants"])
            arms = [self.pattern(f"{path}::{v['name']}", v, v["inner"]["variant"]["kind"]) for v in variants]
            arms += ["_ => {}"] * ("non_exhaustive" in item["attrs"])
        params, clauses = self.generics(inner["generics"])
        names = ", ".join(param["name"] for param in inner["generics"]["params"])
        if arms and arms != [f"{path} {{ .. }} => {{}}"] and path not in OPAQUE:
            head = f"fn _shape{params}(a: &{path}{f'<{names}>' if names else ''}){clauses} {{ match a {{"
            yield "\n        ".join([head, *arms]) + "\n    } }"
        traits = []
        for block in (one["inner"]["impl"] for one in self.items(inner["impls"])):
            self.own_type = self.type(block["for"])
            if not block["trait"]:
                yield from self.of_impl(block)
            elif self.is_checked(block) and self.own_type == path:
                traits.append(self.path(block["trait"]).replace("<'de>", "<'static>"))
            elif self.is_checked(block) and self.own_type != "_" and self.path(block["trait"]) == f"From<&{path}>":
                # The documentation of the other type lacks this conversion if another part defines that type.
                yield f"fn _(a: &{path}) {{ let _: {self.own_type} = a.into(); }}"
        traits = [trait.replace("&", "&'static ").replace("'static '", "'") for trait in traits if trait != "_"]
        if traits := [trait for trait in traits if "'a" not in trait]:
            yield f"fn _traits() where {path}: {' + '.join(sorted(traits))} {{}}"

    def is_checked(self, block: Json) -> bool:
        """Returns whether this is an implementation of a trait for one concrete type, on which programs rely."""
        name = self.paths[str(block["trait"]["id"])]["path"][-1]
        is_generic = any("lifetime" not in param["kind"] for param in block["generics"]["params"])
        return not (block["blanket_impl"] or block["is_negative"] or is_generic or name in UNCHECKED_TRAITS)

    def of_impl(self, block: Json) -> Iterator[str]:
        for member in self.items(block["items"]):
            callee = f"<{self.own_type}>::{member['name']}"
            if function := member["inner"].get("function"):
                yield self.call("_", callee, function, block["generics"])
            else:
                params, clauses = self.generics(block["generics"])
                of = self.type(member["inner"]["assoc_const"]["type"])
                yield f"fn _{params}(){clauses} {{ let _: {of} = {callee}; }}"

    def of_trait(self, trait: Json) -> Iterator[str]:
        """Calls each method, and implements the trait with the items that the release requires."""
        generics = trait["inner"]["trait"]["generics"]
        arguments = [{"type": {"generic": param["name"]}} for param in generics["params"]]
        named = {"id": trait["id"], "args": {"angle_bracketed": {"args": arguments, "constraints": []}}}
        bound = {"trait_bound": {"trait": named, "generic_params": [], "modifier": ""}}
        subject = {"name": "S", "kind": {"type": {"bounds": [bound], "is_synthetic": False}}}
        outer, path = generics | {"params": [*generics["params"], subject]}, self.path(named)
        required = []
        for member in self.items(trait["inner"]["trait"]["items"]):
            name = member["name"]
            if function := member["inner"].get("function"):
                self.own_type = "S"
                yield self.call("_", f"<S as {path}>::{name}", function, outer)
                self.own_type = "Self"
                required += [] if function["has_body"] else [self.required(name, function)]
            elif constant := member["inner"].get("assoc_const"):
                required.append(f"const {name}: {self.type(constant['type'])} = S::{name};")
            else:
                required.append(f"type {name} = S::{name};")
        supertraits = self.bounds(trait["inner"]["trait"]["bounds"])
        clause = f" where Own<S>: {supertraits}" if supertraits else ""
        head = f"struct Own<S>(S); impl{self.generics(outer)[0]} {path} for Own<S>{clause} {{"
        yield "\n        ".join([head, *required]) + "\n    }"

    def required(self, name: str, function: Json) -> str:
        params, clauses = self.generics(function["generics"])
        inputs = [(arg, self.type(of)) for arg, of in function["sig"]["inputs"]]
        output = self.type(function["sig"]["output"]) if function["sig"]["output"] else "()"
        forwarded = f"self.0.{name}({', '.join(arg for arg, _ in inputs[1:])})"
        body = forwarded if "impl " in output else "unreachable!()"
        arguments = ", ".join(f"{arg}: {of}" for arg, of in inputs)
        return f"fn {name}{params}({arguments}) -> {output}{clauses} {{ {body} }}"

    def of_item(self, path: str, item: Json) -> Iterator[str]:
        [(kind, inner)] = item["inner"].items()
        if kind in ("struct", "enum"):
            yield from self.of_type(path, item)
        elif kind == "trait":
            yield from self.of_trait(item)
        elif kind == "function":
            yield self.call("_", path, inner)
        elif kind == "constant":
            yield f"const _: {self.type(inner['type'])} = {path};"

    def checks(self, of_core: dict[str, str]) -> Iterator[tuple[str, str]]:
        """Yields each check, with the path that it is about."""
        public = of_core | self.public_paths("api")
        for path, owner, item in self.walk(self.root, "api"):
            yield path, f"use {path} as _;"
            if item and public[owner.place(item["id"])] == path:
                owner.public = public
                yield from ((path, check) for check in owner.of_item(path, item))


def type_params(generics: Json) -> list[Json]:
    return [p for p in generics["params"] if "type" in p["kind"] and not p["kind"]["type"]["is_synthetic"]]


def document(release: Path, package: str, features: str) -> Crate:
    """Documents a package. The core and the simulator export what their nested crates define, so those are documented with them."""
    target = Path(os.environ.get("CARGO_TARGET_DIR", release / "target"))
    has_host = "host" in features or "dev-certs" in features
    has_processes = features in ("processes", "conformance")
    parts = {"core": ["proto", *["redis", "host"] * has_host], "sim": ["checker", *["conformance"] * has_processes]}
    names = [*parts.get(package, []), package]
    command = ["cargo", "doc", "--quiet", "--locked", "--lib", "--no-deps", "--no-default-features"]
    command += [f"--package=diskeyval-{name}" for name in names]
    # The simulator is a dependency of its own tests, to which its name would refer here.
    owner = "" if package == "sim" else f"diskeyval-{package}/"
    command += [f"--features={owner}{feature}" for feature in features.split(",") if feature]
    options = "-Zunstable-options --output-format=json --document-hidden-items --cap-lints=allow"
    subprocess.run(command, cwd=release, env=os.environ | {"RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": options}, check=True)
    crates: list[Crate] = []
    for name in names:
        crates.append(Crate(json.loads((target / "doc" / f"diskeyval_{name}.json").read_text()), crates))
    return crates[-1]


def source(package: str, crates: list[tuple[str, Crate]], of_core: dict[str, str]) -> str:
    blocks: dict[tuple[str, str], list[str]] = {}
    seen = set()
    for features, crate in crates:
        conditions = [f'feature = "{feature}"' for feature in features.split(",") if feature]
        for path, check in crate.checks(of_core):
            if check not in seen:
                seen.add(check)
                unix = ["unix"] * (any(word in check for word in UNIX) or path.endswith("::connect"))
                blocks.setdefault((path, ", ".join(conditions + unix)), []).append(check)
    lines = ["// Written by diskeyval-core/tests/released_api/generate.py.", "", f"use diskeyval_{package} as api;"]
    for (_, condition), checks in sorted(blocks.items()):
        lines += [f"#[cfg(all({condition}))]" if "," in condition else f"#[cfg({condition})]"] * bool(condition)
        numbered = [check.replace("fn _(", f"fn _{n}(").replace("fn _<", f"fn _{n}<") for n, check in enumerate(checks)]
        body = f" {numbered[0]} " if len(checks) == 1 else "".join(f"\n    {check}" for check in numbered) + "\n"
        lines.append(f"const _: () = {{{body}}};")
    return "\n".join(lines) + "\n"


def main(release: Path, root: Path) -> None:
    of_core = document(release, "core", "dev-certs,inspect,ring").public_paths("diskeyval_core")
    for package, sets in FEATURES.items():
        known = tomllib.loads((release / f"diskeyval-{package}" / "Cargo.toml").read_text())["features"]
        sets = [features for features in sets if all(one in known for one in features.split(",") if one)]
        crates = [(features, document(release, package, features)) for features in sets]
        text = source(package, crates, {} if package == "core" else of_core)
        folder = root / f"diskeyval-{package}" / "tests" / "released_api"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "names.rs").write_text(text)


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]) if len(sys.argv) == 3 else Path(__file__).resolve().parents[3])
