#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <new>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/shortage.h"
#include "base/strings.h"
#include "cmd/history/suggest.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/keys/commands.h"
#include "cmd/utl/keys/db_history.h"
#include "cmd/utl/readers/db_reader.h"
#include "cmd/utl/readers/describe.h"
#include "cmd/utl/readers/kept_rows.h"
#include "cmd/utl/readers/live_store.h"
#include "engine/errors.h"
#include "node/common/layout.h"

namespace strata::utl {
namespace {

constexpr char kLogGroup[] = "With times and users, as stratactl history";

struct KeysArguments {
  LiveTarget target;
  std::string key;
  std::string prefix;
  std::string from;
  uint64_t limit = 0;
  int64_t revision = 0;
  history::Point at;
  history::LogArguments log;
  bool as_log = false;
};

// A key at some revision. Owns its data, because the walk continues.
struct KeyState {
  Revision create;
  Revision mod;
  int64_t version = 0;
  LeaseId lease;
  uint64_t value_bytes = 0;
  std::string value;  // only for get
};

// The db file, which may be damaged; or the current state of its directory.
// Exactly one is set.
struct KeySource {
  std::unique_ptr<DbReader> file = nullptr;
  std::shared_ptr<const node::ReadOnlyStore> live = nullptr;

  Status Finish() const { return live ? live->CheckIntact() : file->Finish(); }
};

// Chooses the file, unless Strata has that open or its log has more.
StatusOr<KeySource> OpenKeySource(const Context& context,
                                  const LiveTarget& target) {
  ASSIGN_OR_RETURN(const std::string path, DatabasePath(context.env, target));
  auto file = DbReader::Open(context, path);
  if (file.ok()) {
    auto live = OpenIfLogIsAhead(context, target, file->get());
    if (live != nullptr) return KeySource{.live = std::move(live)};
    return KeySource{.file = *std::move(file)};
  }
  if (!IsLockHeld(file.status())) return file.status();
  auto live = OpenLiveStore(context, target);
  if (live.ok()) return KeySource{.live = *std::move(live)};
  return file.status().WithMessage(
      Format("{}; {}", file.status().message(), live.status().message()));
}

// Errors have the server's text.
Status CheckRevision(int64_t revision, Revision compacted, Revision last) {
  if (revision <= 0) return Status::Ok();
  if (Revision(revision) < compacted) return errors::Compacted();
  if (Revision(revision) > last) return errors::FutureRevision();
  return Status::Ok();
}

// The keys of a range, as they were at a revision (0: the last).
class KeysAt {
 public:
  using Keys = std::map<std::string, KeyState, std::less<>>;

  // May return more than `limit` keys; 0 is no limit.
  static StatusOr<Keys> Read(const KeySource& source, const KeyRange& range,
                             int64_t revision, uint64_t limit,
                             bool with_value) {
    if (source.file)
      return Walk(source.file.get(), range, revision, with_value);
    const auto most =
        static_cast<int64_t>(std::min<uint64_t>(limit, INT64_MAX));
    ASSIGN_OR_RETURN(const RangeResult found,
                     source.live->store().Range({.range = range,
                                                 .limit = most,
                                                 .revision = Revision(revision),
                                                 .uncounted = true}));
    Keys keys;
    for (const std::string_view encoded : found.kvs) {
      ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
      Apply({.id = {}, .tombstone = false, .kv = kv}, with_value, &keys);
    }
    RETURN_IF_ERROR(source.Finish());
    return keys;
  }

  static Keys Of(const std::optional<strata::Record>& record) {
    Keys keys;
    if (record) {
      Apply({.id = {}, .tombstone = false, .kv = **record}, /*with_value=*/true,
            &keys);
    }
    return keys;
  }

 private:
  static StatusOr<Keys> Walk(DbReader* reader, const KeyRange& range,
                             int64_t revision, bool with_value) try {
    const Revision compacted = reader->CompactRevision();
    Revision last = std::max(Revision(1), compacted);
    Keys keys;
    reader->ForEachChange([&](const ChangeRecord& change) {
      last = std::max(last, change.id.main);
      const bool later = revision > 0 && change.id.main > Revision(revision);
      if (!later && range.Contains(change.kv.key)) {
        Apply(change, with_value, &keys);
      }
      return true;
    });
    RETURN_IF_ERROR(CheckRevision(revision, compacted, last));
    return keys;
  } catch (const std::bad_alloc&) {
    return ShortageError("the selected keys do not fit into memory")
        .WithHint("select fewer with --prefix");
  }

  static void Apply(const ChangeRecord& change, bool with_value, Keys* keys) {
    const auto found = keys->find(change.kv.key);
    if (change.tombstone) {
      if (found != keys->end()) keys->erase(found);
      return;
    }
    KeyState& state = found != keys->end()
                          ? found->second
                          : (*keys)[std::string(change.kv.key)];
    state.create = change.kv.create_revision;
    state.mod = change.kv.mod_revision;
    state.version = change.kv.version;
    state.lease = change.kv.lease;
    state.value_bytes = change.kv.value.size();
    if (with_value) state.value = change.kv.value;
  }
};

// Reads through the directory's index, if it has one. After any error the walk
// of the file decides, as that reads around damage and reports its place.
StatusOr<KeysAt::Keys> ReadKeys(const Context& context,
                                const KeysArguments& options,
                                const KeyRange& range, bool with_value,
                                KeySource* source) {
  const auto read = [&] {
    return KeysAt::Read(*source, range, options.revision, options.limit,
                        with_value);
  };
  const std::string directory = DataDirOf(context.env, options.target);
  if (!directory.empty() && context.env->Exists(node::layout::InMember(
                                directory, node::layout::kIndex))) {
    if (auto live = OpenLiveStore(context, options.target); live.ok()) {
      *source = {.live = *std::move(live)};
      if (auto keys = read(); keys.ok()) return keys;
      *source = {};
    }
  }
  ASSIGN_OR_RETURN(*source, OpenKeySource(context, options.target));
  return read();
}

Json LeaseCell(LeaseId lease) {
  if (lease == LeaseId()) return nullptr;
  return HexId(static_cast<uint64_t>(lease.value()));
}

// Closes `source`, and prints a note if it had none of `keys`. The note's
// suggestions of similar keys come from the store's ordinary reader, if that
// can open the file.
Status FinishKeys(const Context& context, const KeysArguments& options,
                  KeySource source, const KeyBounds& keys, bool found,
                  const std::string& when) {
  RETURN_IF_ERROR(source.Finish());
  if (found) return Status::Ok();
  source = {};
  context.out->flush();
  std::ostringstream repeated_notes;
  Context quiet = context;
  quiet.err = &repeated_notes;
  const auto db = OpenHistory(quiet, options.target);
  history::NoteNoKey(db.ok() ? db->get() : nullptr, keys, when, context.err);
  return Status::Ok();
}

Status ListKeys(const Context& context, const KeysArguments& options) {
  KeySource source;
  const std::string begin = std::max(options.prefix, options.from);
  const std::string end = PrefixEnd(options.prefix);
  ASSIGN_OR_RETURN(
      const KeysAt::Keys keys,
      ReadKeys(context, options, {begin, end}, /*with_value=*/false, &source));
  Rows rows(context, {{"key", 32},
                      {"create_revision", 15},
                      {"mod_revision", 12},
                      {"version", 7},
                      {"value_bytes", 11},
                      {"lease", 0}});
  uint64_t count = 0;
  for (const auto& [key, state] : keys) {
    if (options.limit > 0 && ++count > options.limit) break;
    rows.Add({Bytes(context, key, 256), state.create.value(), state.mod.value(),
              state.version, state.value_bytes, LeaseCell(state.lease)});
  }
  rows.Finish();
  // A user who pages through the keys with --from ends with an empty page. That
  // is no mistake, so it gets no note about missing keys.
  const bool found =
      !keys.empty() || options.prefix.empty() || !options.from.empty();
  return FinishKeys(context, options, std::move(source),
                    KeyBounds::OfPrefix(options.prefix), found,
                    history::AtRevisionText(options.revision));
}

void PrintValues(const Context& context, const KeysAt::Keys& keys) {
  for (const auto& [key, state] : keys) {
    if (context.format == OutputFormat::kSimple) {
      *context.out << key << "\n" << state.value << "\n";
      continue;
    }
    PrintFields(context, {{"key", Bytes(context, key, 256)},
                          {"create_revision", state.create.value()},
                          {"mod_revision", state.mod.value()},
                          {"version", state.version},
                          {"value", Bytes(context, state.value, 1024)},
                          {"lease", LeaseCell(state.lease)}});
  }
}

Status GetKeyAt(const Context& context, const KeysArguments& options) {
  if (options.revision != 0) {
    return InvalidArgumentError("specify either --at or --rev, not both");
  }
  ASSIGN_OR_RETURN(const auto db, OpenHistory(context, options.target));
  ASSIGN_OR_RETURN(const ReadView view,
                   history::ViewAt(*db, options.at, {.key = options.key}));
  ASSIGN_OR_RETURN(const auto record, view.Get(options.key));
  PrintValues(context, KeysAt::Of(record));
  if (!record) {
    history::NoteNoKey(db.get(), KeyBounds::OfKey(options.key),
                       history::AtRevisionText(view.revision().value()),
                       context.err);
  }
  return Status::Ok();
}

Status GetKey(const Context& context, const KeysArguments& options) {
  if (options.at.given()) return GetKeyAt(context, options);
  KeySource source;
  ASSIGN_OR_RETURN(const KeysAt::Keys keys,
                   ReadKeys(context, options, {.key = options.key},
                            /*with_value=*/true, &source));
  PrintValues(context, keys);
  return FinishKeys(context, options, std::move(source),
                    KeyBounds::OfKey(options.key), !keys.empty(),
                    history::AtRevisionText(options.revision));
}

// Visits the changes of each revision that changed `key`, oldest first.
Status ForEachLiveChange(
    const engine::Store& store, std::string_view key,
    const std::function<bool(const ChangeRecord&)>& visit) {
  // Reports a damaged index, which KeyChanges does not.
  RETURN_IF_ERROR(store.Range({.range = {.key = key}}).status());
  std::vector<engine::KeyChange> changes =
      store.KeyChanges(key, store.revision(), SIZE_MAX);
  std::ranges::reverse(changes);
  Revision next;
  for (const engine::KeyChange& changed : changes) {
    if (changed.revision < next) continue;
    next = changed.revision + 1;
    // The key's value at the compacted revision may be older than that.
    ASSIGN_OR_RETURN(
        const engine::ChangeList list,
        store.ReadChanges(
            {.from = changed.revision, .end = next, .held = true}));
    for (const engine::Change& change : list.changes) {
      ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(change.kv));
      visit({change.id, change.tombstone, kv});
    }
  }
  return Status::Ok();
}

Status ShowHistory(const Context& context, const KeysArguments& options) {
  ASSIGN_OR_RETURN(auto source, OpenKeySource(context, options.target));
  Rows rows(context, {{"revision", 10},
                      {"change", 6},
                      {"create_revision", 15},
                      {"version", 7},
                      {"lease", 5},
                      {"value_bytes", 11},
                      {"value", 0}});
  engine::ChangeId last_kept;
  bool found = false;
  const auto add = [&](const ChangeRecord& change) {
    const KeyValue& kv = change.kv;
    if (kv.key != options.key || change.id <= last_kept) return true;
    found = true;
    const std::string revision = RevisionText(change.id, /*tombstone=*/false);
    if (change.tombstone) {
      rows.Add(
          {revision, "delete", nullptr, nullptr, nullptr, nullptr, nullptr});
    } else {
      rows.Add({revision, "put", kv.create_revision.value(), kv.version,
                LeaseCell(kv.lease), kv.value.size(),
                Bytes(context, kv.value)});
    }
    return true;
  };
  if (source.file) {
    last_kept = ForEachKeptChange(source.file.get(), options.key, add);
    source.file->ForEachChange(add);
  } else {
    ASSIGN_OR_RETURN(last_kept,
                     ForEachKeptChange(source.live->store(), options.key, add));
    RETURN_IF_ERROR(ForEachLiveChange(source.live->store(), options.key, add));
  }
  rows.Finish();
  return FinishKeys(context, options, std::move(source),
                    KeyBounds::OfKey(options.key), found,
                    ", now or in the history");
}

void AddRevision(Command* command, KeysArguments* options) {
  command->flags.Add("rev", &options->revision,
                     "Read at this revision (default: the latest)");
}

void AddKeys(Command* db) {
  auto options = std::make_shared<KeysArguments>();
  Command* command = db->Add("keys", "List the keys, in order");
  AddLiveTarget(command, &options->target);
  command->flags.Add("prefix", &options->prefix,
                     "List only keys with this prefix");
  command->flags.Add("from", &options->from, "Start at this key");
  command->flags.Add("limit", &options->limit, "Maximum number of keys");
  AddRevision(command, options.get());
  command->notes =
      "Keys are base64 in JSON, as etcdctl's are. Example, the first ten\n"
      "keys of /registry/ as they were at revision 700:\n\n"
      "  stratautl db keys --prefix /registry/ --limit 10 --rev 700 db";
  SetRun(command, options, ListKeys);
}

void AddGet(Command* db) {
  auto options = std::make_shared<KeysArguments>();
  Command* command = db->Add("get", "Show a key's value, as etcdctl get does");
  command->positionals.Add("KEY", &options->key, "The key")->required = true;
  AddLiveTarget(command, &options->target);
  AddRevision(command, options.get());
  history::AddPointFlag("at", &options->at, "Read at this time or revision",
                        &command->flags);
  command->notes =
      "If there is no such key, it prints only a note on standard error. "
      "Example:\n\n"
      "  stratautl db get color --rev 2 data/member/snap/db";
  SetRun(command, options, GetKey);
}

void AddHistory(Command* db) {
  auto options = std::make_shared<KeysArguments>();
  Command* command = db->Add("history", "List a key's recent and kept changes");
  AddKeyOrObjects(command, &options->key);
  AddLiveTarget(command, &options->target);
  line::Flags* const flags = &command->flags;
  flags->Group(kLogGroup);
  flags->Add("log", &options->as_log, "Only select this format");
  history::AddLogFlags(&options->log, flags);
  command->notes =
      "Without those options it lists the stored records, oldest first, each "
      "with\n"
      "its position in its transaction. That works on a damaged file too. "
      "Examples:\n\n"
      "  stratautl db history color --data-dir /var/lib/etcd/default\n"
      "  stratautl db history --prefix /app/ --since 2h -p --data-dir data";
  command->run = [options, flags](const Context& context) -> Status {
    const auto selects_log = [](const line::Flag& flag) {
      return flag.given && flag.group == kLogGroup;
    };
    ASSIGN_OR_RETURN(const LiveTarget target,
                     SplitArguments(context, options->target, &options->log));
    if (options->log.key && std::ranges::none_of(flags->all(), selects_log)) {
      return ShowHistory(context, *options);
    }
    return ShowOnDirectory(
        context, target, [&options](Db* store, const auto& screen) {
          return history::ShowLog(store, options->log, screen);
        });
  };
}

}  // namespace

void AddDbKeys(Command* db) {
  AddKeys(db);
  AddGet(db);
  AddHistory(db);
}

}  // namespace strata::utl
