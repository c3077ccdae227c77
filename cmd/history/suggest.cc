#include "cmd/history/suggest.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/history/terminal.h"
#include "library/db/key_intervals.h"

namespace strata::history {
namespace {

// Each lookup reads at most this many keys or changes.
constexpr int64_t kLookupRowsMax = 1000;
// Deleted keys are looked for only in this many of the latest revisions.
constexpr int64_t kLookupRevisionsMax = 20'000;
// The time to compare two names grows with the square of their length.
constexpr size_t kComparedBytesMax = 256;
constexpr size_t kListedWritersMax = 5;

using NameSet = std::set<std::string>;

bool IsEmptyRange(Iterator keys) {
  keys.SeekToFirst();
  return !keys.Valid() && keys.status().ok();
}

// Truncates a long key to save memory. KeysLike never suggests a key of that
// length.
void AddCandidate(std::string_view key, NameSet* names) {
  names->emplace(key.substr(0, kComparedBytesMax));
}

// Reads only forwards, because etcd sorts a whole range to read it backwards.
Status AddFirstKeys(const Db& db, IteratorOptions range, int64_t count,
                    NameSet* names) {
  range.keys_only = true;
  Iterator keys = db.NewIterator(range);
  for (const KeyValue& kv : keys) {
    AddCandidate(kv.key, names);
    if (--count == 0) break;
  }
  return keys.status();
}

void AddChangedKeys(Db* db, std::string_view scope, std::string_view name,
                    NameSet* names) {
  // The search for recently deleted keys is skipped on etcd, which would send
  // all values with the changes. RevisionAt fails there, because etcd records
  // no times.
  const auto now = db->RevisionAt(std::chrono::system_clock::now());
  if (!now.ok()) return;
  const Revision after(
      std::max<int64_t>(0, now->value() - kLookupRevisionsMax));
  for (const std::string_view prefix : {name, scope}) {
    for (const WatchedChange& change : db->Changes({.prefix = prefix,
                                                    .after = after,
                                                    .reverse = true,
                                                    .limit = kLookupRowsMax,
                                                    .keys_only = true,
                                                    .skip_gaps = true}))
      AddCandidate(change.kv->key, names);
  }
}

// Returns existing and recently deleted keys that may resemble `name`. It
// searches all keys if the user may read them, or else the name's folder, or
// else only the keys that begin with the name.
NameSet KeysAround(Db* db, const std::string& name) {
  NameSet names;
  if (db == nullptr) return names;
  const std::string folder = name.substr(0, name.rfind('/') + 1);
  for (const std::string& scope : NameSet{"", folder, name}) {
    const Status read =
        AddFirstKeys(*db, {.prefix = scope}, kLookupRowsMax, &names);
    if (read.code() == Code::kPermissionDenied) continue;
    if (!read.ok()) break;
    // The shortened name finds the neighbors that sort just before the name.
    const std::string shorter =
        name.substr(0, std::max<size_t>(name.size(), 2) - 2);
    for (const std::string& begin : NameSet{folder, shorter, name}) {
      if (begin.size() <= scope.size()) continue;
      AddFirstKeys(*db, {.prefix = scope, .begin = begin}, kLookupRowsMax,
                   &names)
          .IgnoreError();
    }
    // The name in another letter case, or with or without a leading slash,
    // sorts far from the name, so the reads above may have missed it.
    for (const std::string& other :
         NameSet{Lower(name), text::Upper(name),
                 name.starts_with('/') ? name.substr(1) : "/" + name}) {
      if (other != name && other.starts_with(scope))
        AddFirstKeys(*db, {.prefix = other}, 1, &names).IgnoreError();
    }
    AddChangedKeys(db, scope, name, &names);
    break;
  }
  return names;
}

// Returns `name` in lower case and without a leading slash. Two names with the
// same result probably mean the same key.
std::string Folded(std::string_view name) {
  return Lower(name.substr(name.starts_with('/') ? 1 : 0));
}

// The names that may be suggested, each under its normalized form from Folded.
using Candidates = std::map<std::string, std::string>;

// Returns the prefixes of `keys` to compare with `prefix`: those of the same
// length or, if `prefix` ends with a slash, those with as many folders.
Candidates PrefixesLike(const std::string& prefix, const NameSet& keys) {
  const std::string folded = Folded(prefix);
  const auto folders = std::ranges::count(folded, '/');
  Candidates found;
  for (const std::string& key : keys) {
    const size_t start = key.starts_with('/') ? 1 : 0;
    size_t end = start + folded.size();
    for (size_t at = start, seen = 0; prefix.ends_with('/') && at < key.size();
         ++at) {
      if (key[at] == '/' && std::cmp_equal(++seen, folders)) end = at + 1;
    }
    const std::string part = key.substr(0, end);
    found.emplace(Folded(part), part);
  }
  return found;
}

// Returns the keys to compare with `name`. The user may have left out the first
// folders, so each key is also listed under its ending that has as many folders
// as `name`. For example, db/host finds conf/db/host.
Candidates KeysLike(const std::string& name, const NameSet& keys) {
  const auto folders = std::ranges::count(Folded(name), '/');
  Candidates found;
  for (const std::string& key : keys) {
    if (key.size() >= kComparedBytesMax) continue;
    found[Folded(key)] = key;
    size_t start = key.size();
    for (int64_t seen = 0; start > 0; --start) {
      if (key[start - 1] == '/' && ++seen > folders) break;
    }
    found.emplace(Lower(key.substr(start)), key);
  }
  return found;
}

// Returns the candidate that differs from `name` only in letter case or a
// leading slash or, if `typos` is set, by a typo. Returns "" if there is none.
std::string NearestCandidate(const std::string& name,
                             const Candidates& candidates, bool typos) {
  const std::string folded = Folded(name);
  const auto same = candidates.find(folded);
  if (same != candidates.end()) return same->second;
  if (!typos) return "";
  std::vector<std::string> texts;
  texts.reserve(candidates.size());
  for (const auto& [each, whole] : candidates) texts.push_back(each);
  const std::string nearest = text::Nearest(folded, texts);
  // A long folder in common does not make conf/size a typo of conf/color.
  const size_t shared = api::CommonPrefix(folded, nearest).rfind('/') + 1;
  if (nearest.empty() ||
      text::Nearest(folded.substr(shared), {nearest.substr(shared)}).empty())
    return "";
  return candidates.at(nearest);
}

// SQL's % and the shell's ? count only at the end, because URLs contain them.
size_t FindWildcard(std::string_view name) {
  const size_t star = name.find('*');
  if (star != std::string_view::npos) return star;
  return name.ends_with('%') || name.ends_with('?') ? name.size() - 1
                                                    : std::string_view::npos;
}

std::string PrefixOption(std::string_view prefix) {
  return Format("--prefix {}", text::ShellWord(prefix));
}

std::string ExplainWildcard(std::string stem, bool is_regex) {
  if (is_regex && stem.ends_with("/.")) stem.pop_back();
  if (stem.empty()) return " Keys and prefixes have no wildcards.";
  return Format(
      " Keys and prefixes have no wildcards; {} selects all keys that begin "
      "with {}.",
      PrefixOption(stem), Quoted(stem));
}

std::string SuggestAround(Db* db, const KeyBounds& keys, bool typos) {
  const std::string& name = keys.begin;
  const bool is_prefix = !api::IsOneKey(keys);
  if (name.size() >= kComparedBytesMax ||
      (is_prefix && keys != KeyBounds::OfPrefix(name)))
    return "";
  const NameSet known = KeysAround(db, name);
  const auto first = known.lower_bound(name);
  if (first != known.end() && first->starts_with(name)) {
    if (is_prefix || *first == name) {
      return Format(" It matches at another time, which `history {}` shows.",
                    is_prefix ? PrefixOption(name) : text::ShellWord(name));
    }
    // Without its slash, customers/42 would also select customers/420.
    const bool lacks_slash =
        !name.ends_with('/') && first->starts_with(name + "/");
    return Format(" Did you mean {}, for keys such as {}?",
                  PrefixOption(lacks_slash ? name + "/" : name),
                  Quoted(*first));
  }
  if (const size_t at = FindWildcard(name); at != std::string::npos)
    return ExplainWildcard(name.substr(0, at), name[at] == '*');
  if (!is_prefix && !name.ends_with('/')) {
    const std::string key =
        NearestCandidate(name, KeysLike(name, known), typos);
    if (!key.empty()) return Format(" Did you mean {}?", text::ShellWord(key));
    // Assume only one mistake, and not both a typo and a forgotten --prefix.
    typos = false;
  }
  const std::string prefix =
      NearestCandidate(name, PrefixesLike(name, known), typos);
  if (!prefix.empty()) return Format(" Did you mean {}?", PrefixOption(prefix));
  if (is_prefix || !name.ends_with('/')) return "";
  return Format(" For the keys that begin with it, pass {}.",
                PrefixOption(name));
}

// The authors, or the users, of some changes.
struct Writers {
  std::string noun;
  std::string flag;
  NameSet names = {};

  // Returns the flag and value, such as "--made-by ann", for the writer that
  // `name` may mean, or "" if no writer is similar.
  std::string OptionLike(const std::string& name, bool typos) const {
    Candidates candidates;
    for (const std::string& each : names) candidates[Folded(each)] = each;
    const std::string meant = NearestCandidate(
        name.substr(0, std::min(FindWildcard(name), kComparedBytesMax)),
        candidates, typos);
    return meant.empty() ? "" : Format("{} {}", flag, text::ShellWord(meant));
  }
};

std::string SuggestWriter(const std::string& name, const Writers& asked,
                          const Writers& others) {
  const std::string wildcards = FindWildcard(name) == std::string::npos
                                    ? ""
                                    : " Names have no wildcards.";
  for (const bool typos : {false, true}) {
    for (const Writers* writers : {&asked, &others}) {
      const std::string option = writers->OptionLike(name, typos);
      if (!option.empty())
        return Format("{} Did you mean {}?", wildcards, option);
    }
  }
  std::vector<std::string> listed;
  for (const std::string& each : asked.names) {
    if (!each.empty() && listed.size() < kListedWritersMax)
      listed.push_back(NameText(each));
  }
  if (!listed.empty()) {
    return Format("{} The {}s include {}.", wildcards, asked.noun,
                  Join(listed, ", "));
  }
  return Format(
      "{} --made-by selects the name that a writer gave with --by, and "
      "--made-by-user its login.",
      wildcards);
}

void NoteNoWriter(std::optional<std::string_view> name, const Writers& asked,
                  const Writers& others, std::ostream* err) {
  if (!name || asked.names.contains(std::string(*name))) return;
  *err << "Note: no selected change has the " << asked.noun << " "
       << Quoted(*name) << "."
       << SuggestWriter(std::string(*name), asked, others) << "\n";
}

}  // namespace

bool HasNoKey(const Db& db, const KeyBounds& keys, Revision at) {
  return IsEmptyRange(db.NewIterator({.begin = keys.begin,
                                      .end = keys.end,
                                      .revision = at,
                                      .keys_only = true,
                                      .skip_gaps = at != Revision()}));
}

bool HasNoKey(const ReadView& view, const KeyBounds& keys) {
  // A get also finds a version that has survived where the history is partly
  // lost. An iterator skips such a version.
  if (api::IsOneKey(keys)) {
    const auto record = view.Get(keys.begin);
    return record.ok() && !record->has_value();
  }
  return IsEmptyRange(view.NewIterator(
      {.begin = keys.begin, .end = keys.end, .keys_only = true}));
}

std::string NoKeyText(const KeyBounds& keys) {
  if (api::IsOneKey(keys))
    return Format("there is no key {}", Quoted(keys.begin));
  if (keys == KeyBounds()) return "there are no keys";
  return keys == KeyBounds::OfPrefix(keys.begin)
             ? Format("no key begins with {}", Quoted(keys.begin))
             : "no key is in that range";
}

std::string AtRevisionText(int64_t revision) {
  return revision > 0 ? Format(" at revision {}", revision) : "";
}

std::string SuggestKeys(Db* db, const KeyBounds& keys) {
  return SuggestAround(db, keys, /*typos=*/true);
}

std::string SuggestForNewKeys(Db* db, const KeyBounds& keys) {
  return SuggestAround(db, keys, /*typos=*/false);
}

std::string SuggestPrefix(const std::string& prefix,
                          const std::vector<std::string>& prefixes) {
  Candidates candidates;
  for (const std::string& each : prefixes) candidates[Folded(each)] = each;
  const std::string meant = NearestCandidate(
      prefix.substr(0, kComparedBytesMax), candidates, /*typos=*/true);
  return meant.empty() ? "" : Format(" Did you mean {}?", PrefixOption(meant));
}

void NoteNoKey(Db* db, const KeyBounds& keys, std::string_view when,
               std::ostream* err) {
  const std::string suggestion = SuggestKeys(db, keys);
  *err << "Note: " << NoKeyText(keys) << when << "." << suggestion << "\n";
}

void NoteNoChange(Db* db, const ChangesOptions& selected,
                  std::string_view otherwise, std::ostream* err) {
  const KeyBounds keys = KeyBounds::Of(selected);
  Writers authors = {"author", "--made-by"};
  Writers users = {"user", "--made-by-user"};
  // Collect the authors and users of recent changes, to suggest one of them.
  // This reads no more revisions than the command has just read.
  if (db != nullptr && (selected.by || selected.user)) {
    for (const WatchedChange& change : db->Changes({.begin = keys.begin,
                                                    .end = keys.end,
                                                    .after = selected.after,
                                                    .until = selected.until,
                                                    .reverse = true,
                                                    .limit = kLookupRowsMax,
                                                    .keys_only = true,
                                                    .skip_gaps = true})) {
      authors.names.emplace(change.by);
      users.names.emplace(change.user);
    }
  }
  // The author's or user's name may be right, and occur only in changes that
  // are older than the ones collected above.
  if (!authors.names.empty() && db->Changes({.begin = keys.begin,
                                             .end = keys.end,
                                             .after = selected.after,
                                             .until = selected.until,
                                             .limit = 1,
                                             .by = selected.by,
                                             .user = selected.user,
                                             .keys_only = true,
                                             .skip_gaps = true})
                                    .Valid()) {
    return;
  }
  const bool lacks_keys =
      authors.names.empty() && keys != KeyBounds() &&
      (db == nullptr ? !selected.by && !selected.user : HasNoKey(*db, keys));
  if (!lacks_keys) {
    NoteNoWriter(selected.by, authors, users, err);
    NoteNoWriter(selected.user, users, authors, err);
    return;
  }
  const std::string suggestion = SuggestKeys(db, keys);
  *err << "Note: " << NoKeyText(keys)
       << (db == nullptr ? " among the selected changes."
                         : ", now or among the selected changes.")
       << (suggestion.empty() ? otherwise : std::string_view(suggestion))
       << "\n";
}

}  // namespace strata::history
