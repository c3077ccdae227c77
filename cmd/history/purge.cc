#include "cmd/history/purge.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <vector>

#include "base/cli/confirm.h"
#include "base/cli/numbers.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/text.h"
#include "cmd/history/coverage.h"
#include "cmd/history/suggest.h"
#include "cmd/history/undo_printer.h"
#include "engine/history/keep_requests.h"

namespace strata::history {
namespace {

constexpr size_t kSuggestionsMax = 5;

// Prints a line for each step, and more while a step lasts.
class ErasePrinter {
 public:
  explicit ErasePrinter(std::ostream* err) : err_(err) {}

  bool operator()(const EraseProgress& now) {
    constexpr auto kInterval = std::chrono::seconds(5);
    static constexpr std::array<std::string_view, 4> kSteps = {
        "waiting for the compaction", "rewriting the index",
        "clearing the database file", "replacing the log"};
    const auto time = std::chrono::steady_clock::now();
    const bool same = now.member == last_.member && now.step == last_.step;
    if (same && time - printed_at_ < kInterval) return true;
    last_ = now;
    printed_at_ = time;
    *err_ << now.member << (now.member.empty() ? "" : ": ")
          << kSteps.at(static_cast<size_t>(now.step));
    if (same && now.step == EraseStep::kDatabase) {
      *err_ << ", " << (now.written_bytes >> 20) << " MiB written";
    }
    *err_ << (same && now.blocked ? ", waiting for a reader" : "") << std::endl;
    return true;
  }

 private:
  std::ostream* const err_;
  EraseProgress last_;
  std::chrono::steady_clock::time_point printed_at_;
};

void PrintRemnant(const Remnant& remnant, std::ostream& out) {
  out << "Not reached: ";
  if (!remnant.member.empty()) out << remnant.member << ": ";
  out << remnant.description;
  const std::string until = UtcText(remnant.until, "%FT%TZ");
  if (remnant.until != 0 && !until.empty()) out << ", until about " << until;
  out << "\n";
}

std::string PurgedText(const std::vector<std::string>& names, bool prefix) {
  if (names.size() == 1)
    return (prefix ? "the prefix " : "the key ") +
           QuotedShort(names[0], SIZE_MAX);
  return Format("the {}{}", names.size(),
                prefix ? " given prefixes" : " given keys");
}

// --prefix applies to all arguments, wherever it stands. After `purge user/42
// --prefix log/42/`, the user must see that user/420 will be purged too.
std::string ListedPrefixes(const std::vector<std::string>& prefixes) {
  constexpr size_t kListedMax = 20;
  std::string list;
  for (size_t i = 0; i < std::min(prefixes.size(), kListedMax); ++i) {
    list += (i == 0 ? "" : ", ") + QuotedShort(prefixes[i], SIZE_MAX);
  }
  return Format("Every argument is a prefix: {}{}", list,
                prefixes.size() > kListedMax ? " and more.\n" : ".\n");
}

// Why `name` may have had no past; empty if nothing tells.
std::string SuggestFor(Db* db, const std::string& name, bool prefix) {
  const KeyBounds keys =
      prefix ? KeyBounds::OfPrefix(name) : KeyBounds::OfKey(name);
  if (HasNoKey(*db, keys)) return SuggestKeys(db, keys);
  return " Only a current value is there; to remove that too, delete or "
         "overwrite it first.";
}

// Returns the prefix that `name`, which had no past itself, was meant as: one
// whose keys have a past. Empty if there is none, as in a repeated purge.
StatusOr<std::string> FolderWithPast(Db* db, std::string name, bool prefix) {
  if (name.ends_with('*')) {
    name.pop_back();
  } else if (prefix) {
    return std::string();
  } else if (!name.ends_with('/')) {
    name += '/';
  }
  if (name.empty()) return name;
  ChangeIterator changes =
      db->Changes({.prefix = name, .keys_only = true, .skip_gaps = true});
  for (const WatchedChange& change : changes) {
    if (change.is_delete || change.kv->version > 1) return name;
  }
  RETURN_IF_ERROR(changes.status());
  return std::string();
}

// Fails if the purge has missed the keys that one of `unmatched` stands for.
Status CheckNoFolderIsMissed(Db* db, const std::vector<std::string>& unmatched,
                             bool prefix) {
  for (const std::string& name : unmatched) {
    ASSIGN_OR_RETURN(const std::string folder,
                     FolderWithPast(db, name, prefix));
    if (folder.empty()) continue;
    return FailedPreconditionError(
        Format("the keys that begin with {} still have their past; to remove "
               "it, purge --prefix {}",
               QuotedShort(folder, SIZE_MAX), text::ShellWord(folder)));
  }
  return Status::Ok();
}

std::string PurgeJson(const EraseResult& result) {
  using Json = nlohmann::ordered_json;
  Json remnants = Json::array();
  for (const Remnant& remnant : result.remnants) {
    remnants.push_back({{"kind", RemnantKindName(remnant.kind)},
                        {"member", ToUtf8(remnant.member)},
                        {"description", ToUtf8(remnant.description)},
                        {"until", remnant.until}});
  }
  const PurgeCounts& counts = result.purged;
  return DumpJson(Json{{"keys", counts.keys},
                       {"versions", counts.versions},
                       {"exact", counts.exact},
                       {"unmatched", KeysJson(counts.unmatched)},
                       {"keeps_deleted_keys", result.keeps_deleted_keys},
                       {"remnants", remnants}});
}

void PrintPurged(const EraseResult& result, const std::string& names,
                 std::string_view places, std::ostream& out) {
  const PurgeCounts& counts = result.purged;
  if (counts.versions > 0) {
    out << "Removed " << (counts.exact ? "" : "at least ")
        << text::Counted(counts.versions, "version") << " of "
        << text::Counted(counts.keys, "key") << ".\n";
  } else if (!counts.exact) {
    out << "The server has not counted the versions, so check for a mistyped "
           "key yourself.\n";
  }
  out << (counts.exact && counts.versions == 0
              ? "Found nothing to purge. Erased what was compacted or purged "
                "before"
              : Format("Purged the past of {}", names));
  PrintRemnants(result, places, out);
  if (result.keeps_deleted_keys) {
    out << "The names of the last deleted keys remain in the files, because "
           "the store refuses puts. Free some space, disarm the alarm, and "
           "purge again.\n";
  }
}

}  // namespace

EraseWatch NewErasePrinter(std::ostream* err) { return ErasePrinter(err); }

void PrintRemnants(const EraseResult& erased, std::string_view places,
                   std::ostream& out) {
  out << (erased.remnants.empty() ? Format(" from {}", places)
                                  : ", except as follows")
      << ".\n";
  for (const Remnant& remnant : erased.remnants) PrintRemnant(remnant, out);
}

void AddPurgeFlags(PurgeFlags* values, line::Flags* flags) {
  const auto parse = [](const std::string& value) -> StatusOr<bool> {
    StatusOr<bool> on = line::ParseBool(value);
    if (on.ok()) return on;
    return on.status().WithHint(
        Format("write --prefix {}, with a space", value));
  };
  flags->AddCustom("prefix", "false",
                   "Take every argument as a prefix: --prefix users/17/",
                   line::Store(&values->prefix, parse), line::Kind::kSwitch);
  values->objects.AddTo(flags);
  flags->Add("yes,y", &values->yes, "Do not ask for confirmation");
}

line::Outcome RunPurge(const Session& session, const PurgeFlags& flags) {
  // An empty key may come from an unset shell variable.
  if (session.words.empty() || std::ranges::count(session.words, "") > 0)
    return line::Outcome::BadArguments("purge needs keys that are not empty");
  if (flags.prefix && flags.objects.given())
    return line::Outcome::BadArguments("KIND/NAME is one key; remove --prefix");
  const auto named = flags.objects.Names(session.words);
  if (!named.ok()) return line::Outcome::BadArguments(named.status().message());
  PurgeRequest request;
  std::vector<std::string>& keys =
      flags.prefix ? request.prefixes : request.keys;
  keys = *named;
  RETURN_IF_ERROR(engine::NamesOf(request).status());
  // Fails before the prompt if the user is not root, or the server is etcd.
  RETURN_IF_ERROR(session.db->ListKeepRules().status());
  for (std::string& key : keys) {
    ASSIGN_OR_RETURN(key, flags.objects.KeyOf(session.db, key));
  }
  const std::string names = PurgedText(keys, flags.prefix);
  if (flags.prefix && keys.size() > 1) *session.err << ListedPrefixes(keys);
  *session.err << "This permanently removes the past of " << names
               << ". A current value stays.\nOther keys keep their history, "
                  "but etcd's clients see a compaction.\n";
  if (!flags.yes) {
    line::Outcome confirmed = line::Confirm(session.in, session.err, "Purge?");
    if (confirmed.exit_code() != 0) return confirmed;
  }
  const auto result = session.db->Purge(request, ErasePrinter(session.err));
  RETURN_IF_ERROR(ShowingHint(result.status()));
  if (flags.json) {
    *session.out << PurgeJson(*result) << "\n";
  } else {
    PrintPurged(*result, names, flags.places, *session.out);
  }
  session.out->flush();
  size_t warned = 0;
  for (const std::string& name : result->purged.unmatched) {
    *session.err
        << "Warning: " << PurgedText({name}, flags.prefix)
        << " had no past versions, or an earlier purge has removed them."
        << (++warned <= kSuggestionsMax
                ? SuggestFor(session.db, name, flags.prefix)
                : "")
        << "\n";
  }
  if (flags.objects.given()) {
    *session.err << "Note: restart the API servers, whose caches may still "
                    "have the old versions. `history --contains` finds copies "
                    "in other objects, such as Pods.\n";
  }
  RETURN_IF_ERROR(CheckNoFolderIsMissed(session.db, result->purged.unmatched,
                                        flags.prefix));
  const bool whole = result->remnants.empty() && !result->keeps_deleted_keys;
  return line::Outcome::Silently(
      static_cast<int>(whole ? line::Exit::kOk : line::Exit::kError));
}

}  // namespace strata::history
