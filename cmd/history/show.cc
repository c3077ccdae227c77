#include "cmd/history/show.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>

#include "base/format.h"
#include "base/time_text.h"
#include "cmd/history/coverage.h"
#include "cmd/history/key_filter.h"
#include "cmd/history/log.h"
#include "cmd/history/printer.h"
#include "cmd/history/suggest.h"
#include "cmd/history/value_search.h"
#include "engine/key_bounds.h"
#include "extras/readable/object.h"
#include "extras/readable/object_change.h"
#include "extras/readable/object_key.h"
#include "library/db/key_intervals.h"

namespace strata::history {
namespace {

void AddPrefixFlag(CommonArguments* arguments, const std::string& help,
                   line::Flags* flags) {
  const auto set = [arguments](const std::string& prefix) {
    if (arguments->prefix) return InvalidArgumentError("pass only one prefix");
    arguments->prefix = true;
    arguments->key = prefix;
    return Status::Ok();
  };
  flags->AddCustom("prefix", "", help, set, line::Kind::kText);
}

Db* DbForHints(Db* db, const Screen& screen) {
  return screen.reads_archive ? nullptr : db;
}

void AddColorFlag(CommonArguments* arguments, line::Flags* flags) {
  flags->AddChoice("color", &arguments->color, {"auto", "always", "never"},
                   "always, never, or auto: on a terminal");
}

void AddKubernetesFlags(CommonArguments* arguments, line::Flags* flags) {
  arguments->objects.AddTo(flags);
  flags->Add("show-status", &arguments->show_status,
             "Also show what Kubernetes' controllers did: status, owned "
             "objects, Leases and Events");
}

// A manager takes both values to find, so a plain list has it only for
// Kubernetes' keys. JSON has it only with their flags.
bool WantsManagers(const LogArguments& arguments, const Screen& screen) {
  if (arguments.objects.given() || arguments.manager) return true;
  return screen.format == OutputFormat::kText &&
         (arguments.patch ||
          (arguments.key.value_or("") + "/")
              .starts_with(readable::RootOf(arguments.objects.etcd_prefix)));
}

// Whether the change creates an object that is older than the change, as an
// undo does. The API server sets creationTimestamp by its own clock, and before
// its admission webhooks run, so a new object may seem a little older too.
bool BringsBack(const WatchedChange& change) {
  constexpr auto kSkewMax = std::chrono::minutes(5);
  if (change.is_delete || change.kv->version != 1 || !change.time) return false;
  const std::optional<int64_t> created =
      ParseTimestamp(readable::TextOf(readable::DecodeStored(change.kv->value),
                                      "metadata", "creationTimestamp"));
  return created && std::chrono::nanoseconds(*created) <
                        change.time->time_since_epoch() - kSkewMax;
}

readable::ObjectChange ObjectChangeOf(const WatchedChange& change,
                                      const LogArguments& arguments) {
  if (!change.prev && change.kv->version != 1) return {};
  readable::ObjectChange object = CompareRecords(RecordsOf(change));
  // The managedFields of an object that an undo has brought back name the
  // programs that wrote it before its deletion, and not the writer of this
  // change.
  if (!object.manager.empty() && BringsBack(change)) object.manager.clear();
  if (arguments.manager) object.by_controller = false;  // it may name one
  return object;
}

bool HasWriter(const WatchedChange& change, const LogArguments& arguments) {
  return (!arguments.user || change.user == *arguments.user) &&
         (!arguments.by || change.by == *arguments.by);
}

std::unique_ptr<Printer> NewPrinter(const Screen& screen,
                                    const CommonArguments& arguments,
                                    bool values) {
  if (screen.format == OutputFormat::kText) {
    return Printer::Text(screen.out, PaletteFor(screen, arguments.color),
                         values, arguments.values);
  }
  return Printer::Json(screen.out, screen.format == OutputFormat::kPlainJson,
                       values);
}

// Whether each selected change that is not compacted has a time after `time`.
StatusOr<bool> AreAllLater(Db* db, const ChangesOptions& selected,
                           Timestamp time) {
  bool all = true;
  RETURN_IF_ERROR(
      VisitNewestFirst(db, selected, [&](const WatchedChange& change) {
        all = change.time && *change.time > time;
        return all;
      }));
  return all;
}

// A search needs everybody's changes, for the values that they have replaced.
ChangesOptions SelectionOf(ChangesOptions span, const LogArguments& arguments,
                           bool managers, bool searches) {
  span.prev_kv = arguments.patch || managers || searches;
  span.keys_only = !span.prev_kv;
  if (searches) return span;
  span.by = arguments.by;
  span.user = arguments.user;
  if (!arguments.objects.given() && !arguments.manager)
    span.limit = std::min<uint64_t>(arguments.limit, INT64_MAX);
  return span;
}

// The revision after which the log begins. What is left of a compacted history
// is still shown.
StatusOr<Revision> ResolveSince(Db* db, const Point& since,
                                const ChangesOptions& selected) {
  if (!since.given()) return Revision();
  StatusOr<Revision> after = ResolvePoint(*db, since, KeyBounds::Of(selected));
  const Reason reason = after.status().reason();
  if (reason == Reason::kCompacted) return Revision();
  // A restore by etcd or Strata 1.2 skips to a revision without a time, so an
  // earlier time has no known revision. None is needed if no change has to be
  // left out.
  if (reason == Reason::kTimeNotRecorded && since.time) {
    ASSIGN_OR_RETURN(const bool all, AreAllLater(db, selected, *since.time));
    if (all) return Revision();
  }
  return after;
}

// Visits the changes of a key up to `at` that only History has: the value with
// which its history begins, and the versions from before a loss.
Status VisitOldestChanges(
    Db* db, std::string_view key, Revision at, const Point& since,
    const std::function<bool(const WatchedChange&)>& visit) {
  for (bool more = true; more;) {
    auto read = db->History(key, {.limit = 2, .revision = at});
    if (read.status().reason() == Reason::kCompacted) break;
    ASSIGN_OR_RETURN(auto pair, std::move(read));
    if (pair.empty()) break;
    WatchedChange& change = pair[0];
    if (change.kv->mod_revision <= since.revision ||
        (since.time && change.time <= since.time))
      break;
    more = pair.size() == 2;
    if (more && !pair[1].is_delete &&
        (change.is_delete ||
         (pair[1].kv->create_revision == change.kv->create_revision &&
          pair[1].kv->version + 1 == change.kv->version))) {
      change.prev = pair[1].kv;
    }
    at = change.kv->mod_revision - 1;
    if (!visit(change)) break;
  }
  return Status::Ok();
}

// Lists the keys that the output has left out, because they are unknown at
// `revision`.
Status NoteGaps(const Db& db, const KeyFilter& filter, Revision revision,
                Revision until, const Screen& screen) {
  screen.out->flush();
  const KeyBounds& keys = filter.keys();
  bool avoidable = false;
  const auto note = [&](const HistoryGap& gap) {
    avoidable = avoidable || IsAvoidable(gap);
    if (IsPlainCompaction(gap) && gap.begin == keys.begin &&
        gap.end == keys.end) {
      *screen.err << "Note: the changes up to " << OldestPointText(gap)
                  << " have been compacted\n";
    } else {
      *screen.err << "Note: " << gap.ToString() << "\n";
    }
  };
  // The rules for Kubernetes cut one beginning of history into many gaps.
  std::map<Revision, HistoryGap> joined;
  const auto add = [&](const HistoryGap& gap) {
    if (!filter.Concerns(gap)) return Status::Ok();
    if (filter.has_objects() && gap.cause == HistoryGap::Cause::kTooOld) {
      joined.try_emplace(gap.oldest_revision, gap).first->second.end = gap.end;
    } else {
      note(gap);
    }
    return Status::Ok();
  };
  RETURN_IF_ERROR(ForEachPart(GapsAt(db, revision, until), keys, nullptr, add));
  for (const auto& [oldest, gap] : joined) note(gap);
  if (avoidable) *screen.err << "Note: " << HowToKeepMore(db) << "\n";
  return Status::Ok();
}

// `span` has the keys and revisions that the log has covered.
void NoteMissingWriters(Db* db, ChangesOptions span,
                        const LogArguments& arguments, bool found,
                        bool lacks_time, std::ostream* err) {
  // The store has left out such changes. After a migration they are the oldest.
  if (arguments.user || arguments.by) {
    span.limit = 1;
    const ChangeIterator oldest = db->Changes(span);
    lacks_time = lacks_time || (oldest.Valid() && !oldest->time);
  }
  if (lacks_time) {
    *err << "Note: some changes have no time or user, because etcd or "
            "an older Strata wrote or served them\n";
  }
  if (!found && arguments.manager) {
    *err << "Note: no listed change has the manager "
         << NameText(*arguments.manager)
         << "; deletions have none, and kubectl has several names\n";
  }
}

// Explains why the history command has listed no change. `span` has the keys
// and revisions that the command has covered.
void NoteEmptyLog(Db* db, ChangesOptions span, const LogArguments& arguments,
                  const KeyFilter& filter, bool visited, const Screen& screen) {
  span.by = arguments.by;
  span.user = arguments.user;
  if (span.by || span.user || (!visited && !filter.has_objects())) {
    NoteNoChange(DbForHints(db, screen), span, filter.SuggestObject(),
                 screen.err);
  }
}

Status CheckInterrupt(const Screen& screen) {
  return screen.interrupted != nullptr && *screen.interrupted
             ? Status(Code::kCanceled, "interrupted")
             : Status::Ok();
}

// Deadlines are read for a batch of keys at a time.
constexpr size_t kDeadlineBatchKeys = 512;
constexpr size_t kDeadlineBatchBytes = 4 << 20;

// An undo restores a deadline later by the time that its put takes.
bool IsSameDeadline(const DeadlineDiff& deadlines) {
  const auto& [before, after] = deadlines;
  return before && after
             ? std::chrono::abs(*after - *before) < std::chrono::seconds(1)
             : before == after;
}

// Prints the keys that differ in their existence, value, lease or deadline.
Status PrintDiffs(const std::vector<KeyDiff>& batch, const ReadView& from,
                  const ReadView& to, const Screen& screen, Printer* printer) {
  std::vector<std::string_view> keys;
  keys.reserve(batch.size());
  for (const KeyDiff& key : batch) keys.push_back(key.key());
  ASSIGN_OR_RETURN(const auto earlier, from.GetDeadlines(keys));
  ASSIGN_OR_RETURN(const auto later, to.GetDeadlines(keys));
  for (size_t i = 0; i < batch.size(); ++i) {
    const auto& [before, after] = batch[i];
    const DeadlineDiff deadlines = {earlier[i], later[i]};
    const bool same = before && after && (*before)->value == (*after)->value &&
                      (*before)->lease == (*after)->lease &&
                      IsSameDeadline(deadlines);
    if (same) continue;
    RETURN_IF_ERROR(CheckInterrupt(screen));
    RETURN_IF_ERROR(
        printer->AddDiff(batch[i], deadlines, from.revision(), to.revision()));
  }
  return Status::Ok();
}

Status PrintRangeDiff(const Db& db, const KeyBounds& keys, const ReadView& from,
                      const ReadView& to, KeyFilter* filter,
                      const Screen& screen, Printer* printer) {
  // Gets also find the versions that the log lists in a gap.
  if (api::IsOneKey(filter->keys())) {
    KeyDiff key;
    ASSIGN_OR_RETURN(key.before, from.Get(keys.begin));
    ASSIGN_OR_RETURN(key.after, to.Get(keys.begin));
    const auto revision = [](const std::optional<Record>& record) {
      return record ? (*record)->mod_revision : Revision();
    };
    if (revision(key.before) == revision(key.after) || !filter->Admit(key))
      return Status::Ok();
    return PrintDiffs({key}, from, to, screen, printer);
  }
  DiffIterator diff = db.Diff({.begin = keys.begin,
                               .end = keys.end,
                               .from = from.revision(),
                               .to = to.revision(),
                               .rewritten = true,
                               .skip_gaps = true});
  while (diff.Valid()) {
    std::vector<KeyDiff> batch;
    for (size_t bytes = 0; diff.Valid() && batch.size() < kDeadlineBatchKeys &&
                           bytes < kDeadlineBatchBytes;
         diff.Next()) {
      if (!filter->Admit(*diff)) continue;
      const auto& [before, after] = batch.emplace_back(*diff);
      bytes += diff->key().size() + (before ? (*before)->value.size() : 0) +
               (after ? (*after)->value.size() : 0);
    }
    if (!batch.empty())
      RETURN_IF_ERROR(PrintDiffs(batch, from, to, screen, printer));
  }
  return diff.status();
}

Status ListDeadlines(Db* db, const KeyBounds& bounds, Printer* printer) {
  // A view of etcd would only seem to have no deadlines.
  RETURN_IF_ERROR(db->GetWithDeadline(bounds.begin).status());
  ASSIGN_OR_RETURN(const ReadView view, db->NewView());
  Iterator keys = view.NewIterator(
      {.begin = bounds.begin, .end = bounds.end, .keys_only = true});
  for (auto at = keys.begin(); at != keys.end();) {
    std::vector<Record> batch;
    std::vector<std::string_view> names;
    for (size_t bytes = 0;
         at != keys.end() && batch.size() < kDeadlineBatchKeys &&
         bytes < kDeadlineBatchBytes;
         ++at) {
      bytes += batch.emplace_back(Record::Copy(*at))->key.size();
    }
    names.reserve(batch.size());
    for (const Record& record : batch) names.push_back(record->key);
    ASSIGN_OR_RETURN(const auto deadlines, view.GetDeadlines(names));
    for (size_t i = 0; i < batch.size(); ++i) {
      if (!deadlines[i]) continue;
      printer->AddDeadline({batch[i], deadlines[i]},
                           std::chrono::system_clock::now(), /*named=*/true);
    }
  }
  return keys.status();
}

}  // namespace

Palette PaletteFor(const Screen& screen, const std::string& color) {
  if (color != "auto") return Palette(color == "always");
  const auto variable = [&screen](const char* name) {
    const auto found = screen.variables->find(name);
    return found == screen.variables->end() ? "" : found->second;
  };
  return Palette(screen.is_terminal && variable("NO_COLOR").empty() &&
                 variable("TERM") != "dumb");
}

void AddLogFlags(LogArguments* arguments, line::Flags* flags) {
  AddPrefixFlag(arguments, "The keys with this prefix", flags);
  flags->Add("patch,p", &arguments->patch, "Show how the values changed");
  AddSpanFlag("since", &arguments->since,
              "Only changes after this time or revision", flags);
  AddSpanFlag("until", &arguments->until,
              "Only changes up to this time or revision", flags, Tense::kAny);
  flags->Add("limit,n", &arguments->limit, "Maximum number of changes");
  flags->AddCustom(
      "contains", "", "Only the versions whose value has this text",
      line::Store(&arguments->contains, std::identity()), line::Kind::kText);
  flags->AddCustom("contains-file", "",
                   "The same for the text in a file; - is standard input",
                   line::Store(&arguments->contains_file, std::identity()),
                   line::Kind::kText);
  flags->AddCustom(
      "made-by", "",
      "Only the changes of this author, who gave the name with --by",
      line::Store(&arguments->by, std::identity()), line::Kind::kText);
  flags->AddCustom(
      "made-by-user", "", "Only the changes of this logged-in user",
      line::Store(&arguments->user, std::identity()), line::Kind::kText);
  flags->AddCustom(
      "manager", "",
      "Only the changes of Kubernetes' objects by this program, such as helm",
      line::Store(&arguments->manager, std::identity()), line::Kind::kText);
  AddColorFlag(arguments, flags);
  AddKubernetesFlags(arguments, flags);
  AddValueFlags(&arguments->values, flags);
}

void AddDiffFlags(DiffArguments* arguments, line::Flags* flags) {
  AddPrefixFlag(arguments, "The keys with this prefix", flags);
  AddSpanFlag("since", &arguments->since,
              "The time or revision of the old state", flags)
      ->required = true;
  AddSpanFlag("until", &arguments->until,
              "That of the new state; by default the present", flags,
              Tense::kAny);
  flags->Add("keys-only", &arguments->keys_only,
             "List the keys without their values");
  AddColorFlag(arguments, flags);
  AddKubernetesFlags(arguments, flags);
  AddValueFlags(&arguments->values, flags);
}

Status ShowLog(Db* db, const LogArguments& arguments, const Screen& screen) {
  ASSIGN_OR_RETURN(ValueSearch search, ValueSearch::Of(arguments, screen));
  const bool complete = screen.format != OutputFormat::kText || search.active();
  ASSIGN_OR_RETURN(KeyFilter filter, KeyFilter::Of(arguments, complete));
  const KeyBounds& keys = filter.keys();
  const bool managers = WantsManagers(arguments, screen);
  ChangesOptions span = {.begin = keys.begin,
                         .end = keys.end,
                         .keys_only = true,
                         .skip_gaps = true};
  ASSIGN_OR_RETURN(
      span.until,
      ResolvePoint(*db, EndOfSpan(arguments.since, arguments.until), keys));
  ASSIGN_OR_RETURN(span.after, ResolveSince(db, arguments.since, span));
  if (span.after > span.until) {
    return InvalidArgumentError("--since is later than --until");
  }
  const ChangesOptions selected =
      SelectionOf(span, arguments, managers, search.active());
  const auto printer = NewPrinter(screen, arguments, arguments.patch);
  Status printed;
  uint64_t shown = 0;
  bool lacks_time = false;
  bool wants_more = true;
  Revision rest = span.until;  // later changes have been visited
  const auto show = [&](const WatchedChange& change) {
    rest = change.kv->mod_revision - 1;
    lacks_time = lacks_time || !change.time;
    if (!search.Matches(change) || !HasWriter(change, arguments)) return true;
    readable::ObjectChange object;
    if (managers) object = ObjectChangeOf(change, arguments);
    if (arguments.manager && object.manager != *arguments.manager) return true;
    if (!filter.Admit(change.kv->key, object)) return true;
    printed = printer->AddChange(change, object.manager);
    if (printed.ok()) printed = CheckInterrupt(screen);
    wants_more = printed.ok() && ++shown != arguments.limit;
    return wants_more;
  };
  const auto walk = [&]() -> Status {
    RETURN_IF_ERROR(search.Begin(*db, keys, span.until));
    RETURN_IF_ERROR(ShowingHint(filter.VisitChanges(db, selected, show)));
    if (!wants_more || !api::IsOneKey(keys)) return Status::Ok();
    ASSIGN_OR_RETURN(const auto gaps,
                     GapsAt(*db, span.after, span.until)(keys));
    if (gaps.empty()) return Status::Ok();
    return VisitOldestChanges(db, keys.begin,
                              std::min(rest, gaps[0].oldest_revision),
                              arguments.since, show);
  };
  Status walked = walk();
  if (walked.ok() && wants_more) walked = search.VisitRest(db, show);
  printer->Flush();
  screen.out->flush();
  RETURN_IF_ERROR(walked);
  RETURN_IF_ERROR(printed);
  filter.PrintNotes(screen.err, /*saw_all=*/wants_more && !arguments.user &&
                                    !arguments.by && !arguments.manager);
  if (shown == 0 && search.active())
    *screen.err << "Note: no version has that text; encoded or encrypted "
                   "copies are not found\n";
  if (shown == 0)
    NoteEmptyLog(db, span, arguments, filter, rest != span.until, screen);
  if (!wants_more) span.after = rest;
  NoteMissingWriters(db, span, arguments, shown > 0, lacks_time, screen.err);
  return NoteGaps(*db, filter, span.after, span.until, screen);
}

Status ShowDiff(Db* db, const DiffArguments& arguments, const Screen& screen) {
  ASSIGN_OR_RETURN(
      KeyFilter filter,
      KeyFilter::Of(arguments, screen.format != OutputFormat::kText));
  const KeyBounds& keys = filter.keys();
  const Point end = EndOfSpan(arguments.since, arguments.until);
  const auto side = [&](const Point& point) -> StatusOr<ReadView> {
    ASSIGN_OR_RETURN(const Revision at, ResolvePoint(*db, point, keys));
    return db->NewPartialView(at);
  };
  ASSIGN_OR_RETURN(const ReadView from, side(arguments.since));
  ASSIGN_OR_RETURN(const ReadView to, side(end));
  const auto printer = NewPrinter(screen, arguments, !arguments.keys_only);
  ASSIGN_OR_RETURN(const auto ranges,
                   filter.Ranges(db, from.revision(), to.revision()));
  for (const KeyBounds& range : ranges) {
    RETURN_IF_ERROR(ShowingHint(
        PrintRangeDiff(*db, range, from, to, &filter, screen, printer.get())));
  }
  screen.out->flush();
  filter.PrintNotes(screen.err, /*saw_all=*/true);
  if (!filter.matched() && !filter.has_objects() && HasNoKey(to, keys)) {
    const std::string suggestion = SuggestKeys(DbForHints(db, screen), keys);
    *screen.err << "Note: " << NoKeyText(keys) << " at either revision."
                << (suggestion.empty() ? filter.SuggestObject()
                                       : std::string_view(suggestion))
                << "\n";
  }
  if (api::IsOneKey(keys)) return Status::Ok();
  return NoteGaps(*db, filter, std::min(from.revision(), to.revision()),
                  std::max(from.revision(), to.revision()), screen);
}

void AddDeadlineFlags(CommonArguments* arguments, line::Flags* flags) {
  AddPrefixFlag(arguments,
                "List the keys with this prefix that have a deadline", flags);
}

Status ShowDeadlines(Db* db, const CommonArguments& arguments,
                     const Screen& screen) {
  const auto printer = NewPrinter(screen, arguments, /*values=*/false);
  if (arguments.prefix || !arguments.key) {
    ASSIGN_OR_RETURN(const KeyFilter filter,
                     KeyFilter::Of(arguments, /*complete=*/true));
    RETURN_IF_ERROR(ListDeadlines(db, filter.keys(), printer.get()));
    if (arguments.key && HasNoKey(*db, filter.keys()))
      NoteNoKey(db, filter.keys(), "", screen.err);
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(const auto found, db->GetWithDeadline(*arguments.key));
  if (!found) {
    const std::string suggestion =
        SuggestKeys(db, KeyBounds::OfKey(*arguments.key));
    return NotFoundError(Format("there is no key {}{}",
                                NameText(*arguments.key),
                                suggestion.empty() ? "" : "." + suggestion));
  }
  printer->AddDeadline(*found, std::chrono::system_clock::now(),
                       /*named=*/false);
  return Status::Ok();
}

}  // namespace strata::history
