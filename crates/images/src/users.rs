//! Looks up the user of a container in the `/etc/passwd` and `/etc/group` of its image.

use std::fs::File;
use std::io::Read as _;

use tumult_executables::Account;

use crate::Image;

/// The number of bytes that are read of each of these files.
const TEXT_MAX: u64 = 4 << 20;

impl Image {
    /// Returns the account and the home directory of a user such as `postgres`, `999` or `app:staff`. An empty one is root.
    ///
    /// # Errors
    /// Names a user or a group that is neither a number nor in the image.
    pub fn account(&self, user: &str) -> Result<(Account, String), String> {
        let (user, group) = user.split_once(':').unwrap_or((user, ""));
        let (users, groups) = (self.text_of("/etc/passwd"), self.text_of("/etc/group"));
        let user = if user.is_empty() { "0" } else { user };
        let row = find(&users, user).unwrap_or_default();
        let field = |index: usize| row.get(index).copied();
        let id = id_of("user", field(2).unwrap_or(user))?;
        let home = field(5).filter(|home| !home.is_empty()).unwrap_or("/").to_owned();
        if !group.is_empty() {
            let group = id_of("group", find(&groups, group).map_or(group, |row| row[2]))?;
            return Ok((Account { owner: (id, group), groups: vec![group] }, home));
        }
        let group = id_of("group", field(3).unwrap_or("0"))?;
        let has_member = |row: &Vec<&str>| row.get(3).is_some_and(|all| all.split(',').any(|it| Some(it) == field(0)));
        let others = rows(&groups).filter(has_member).filter_map(|row| row[2].parse().ok());
        let groups = [group].into_iter().chain(others.filter(|other| *other != group)).collect();
        Ok((Account { owner: (id, group), groups }, home))
    }

    /// Returns the text of a file, which is empty if the image lacks it.
    fn text_of(&self, path: &str) -> String {
        let file = self.tree.resolve(path).and_then(|path| File::open(self.real_path(&path)?).ok());
        let mut bytes = vec![];
        if let Some(file) = file {
            _ = file.take(TEXT_MAX).read_to_end(&mut bytes);
        }
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// Returns the lines that have at least a name, a password and an ID.
fn rows(text: &str) -> impl Iterator<Item = Vec<&str>> {
    text.lines().map(|line| line.split(':').collect::<Vec<_>>()).filter(|row| row.len() > 2)
}

fn find<'a>(text: &'a str, name_or_id: &str) -> Option<Vec<&'a str>> {
    rows(text).find(|row| row[0] == name_or_id || row[2] == name_or_id)
}

fn id_of(what: &str, text: &str) -> Result<u32, String> {
    let id = text.parse().ok().filter(|id| *id < u32::MAX);
    id.ok_or_else(|| format!("the image has no {what} {text:?}; name one that it has, or give a number"))
}
