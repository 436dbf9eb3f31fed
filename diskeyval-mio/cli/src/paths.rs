//! Expands `~` in paths that no shell has seen: those of files, variables, and `--option=~/…`.

use std::env;
use std::path::{Component, Path, PathBuf};

use diskeyval_mio::{Config, Secret};

/// Returns the path with the home directory in place of a leading `~`.
///
/// Earlier releases took `~` for a name, and may have put a node there: a path that exists as it is
/// written stays.
pub(crate) fn expand(path: &Path) -> Result<PathBuf, String> {
    let mut parts = path.components();
    let shown = path.display();
    match parts.next() {
        _ if path.symlink_metadata().is_ok() => Ok(path.to_owned()),
        Some(Component::Normal(first)) if first == "~" => match env::home_dir() {
            Some(home) => Ok(parts.fold(home, |path, part| path.join(part))),
            None => Err(format!(
                "{shown} begins with ~, and this user has no home directory: give the whole path"
            )),
        },
        Some(Component::Normal(first)) if first.as_encoded_bytes().starts_with(b"~") => {
            Err(format!(
                "{shown} begins with ~, which only a shell understands here: give the whole path, \
                 or ./{shown}"
            ))
        }
        _ => Ok(path.to_owned()),
    }
}

/// Expands all paths in the options of a file.
pub(crate) fn expand_all(config: &mut Config) -> Result<(), String> {
    let mut paths = vec![config.control.as_mut(), config.record.as_mut()];
    paths.push(config.persistence.as_mut().map(|kept| &mut kept.dir));
    if let Some(files) = &mut config.tls_files {
        paths.extend([&mut files.cert, &mut files.key, &mut files.ca].map(Some));
    }
    if let Some(Secret::File(file)) = &mut config.secret {
        paths.push(Some(file));
    }
    if let Some(redis) = &mut config.redis {
        paths.extend([redis.password_file.as_mut(), redis.users_file.as_mut()]);
        paths.extend(
            redis.tls.iter_mut().flat_map(|tls| {
                [&mut tls.cert, &mut tls.key, &mut tls.client_ca].map(Option::as_mut)
            }),
        );
    }
    for path in paths.into_iter().flatten() {
        *path = expand(path.as_ref())?.to_string_lossy().into_owned();
    }
    Ok(())
}
