// db keep and db purge, on a data directory.
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

#include "base/format.h"
#include "cmd/history/purge.h"
#include "cmd/history/rules.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/keys/commands.h"
#include "cmd/utl/keys/db_history.h"
#include "cmd/utl/keys/db_write.h"
#include "node/common/layout.h"

namespace strata::utl {
namespace {

constexpr char kClosedOrShared[] =
    "The store must be closed, or open as shared. Example:\n\n";

// Only the store's own program knows how to reach its archive.
Status RefuseAbsentArchive(Env* env, const Target& target, const Db& store) {
  const std::string bookmark = node::layout::InMember(
      target.data_dir.empty() ? target.file : target.data_dir,
      node::layout::kArchiveBookmark);
  if (!env->Exists(bookmark) || store.GetArchiveStatus().ok())
    return Status::Ok();
  return FailedPreconditionError(
      Format("this store has an archive, which would miss the purge, and then "
             "refuse all earlier points; purge in the store's program, or "
             "remove {} if the archive is no longer used",
             bookmark));
}

// The last argument is DIR, unless --data-dir is given.
template <typename Values>
void RunOnStore(Command* command, const std::shared_ptr<Values>& values,
                line::Outcome (*run)(const history::Session&, const Values&)) {
  const auto target = std::make_shared<WriteTarget>();
  command->flags.Add("data-dir", &target->data_dir,
                     "The data directory, instead of DIR");
  command->run = [=](const Context& context) -> line::Outcome {
    std::vector<std::string> words = context.arguments;
    if (target->data_dir.empty() && !words.empty()) {
      target->file = words.back();
      words.pop_back();
    }
    ASSIGN_OR_RETURN(const auto store, OpenToWrite(context.env, *target));
    if constexpr (std::is_same_v<Values, history::PurgeFlags>) {
      values->json = context.format == OutputFormat::kJson;
      RETURN_IF_ERROR(RefuseAbsentArchive(context.env, *target, *store));
    }
    line::Outcome outcome = run(
        {.db = store.get(),
         .words = words,
         .program = "stratautl db",
         .in = context.in,
         .out = context.out,
         .err = context.err,
         .say = [&](const std::string& line) { *context.out << line << "\n"; }},
        *values);
    RETURN_IF_ERROR(store->Close());
    return outcome;
  };
}

Status ListRules(const Context& context, const LiveTarget& target) {
  ASSIGN_OR_RETURN(const auto store, OpenHistory(context, target));
  ASSIGN_OR_RETURN(const auto rules, store->ListKeepRules());
  if (context.format == OutputFormat::kJson) {
    *context.out << history::RulesJson(rules) << "\n";
    return Status::Ok();
  }
  std::vector<std::vector<Json>> rows;
  for (const KeptPrefix& kept : rules) {
    const std::vector<std::string> cells = history::RuleRow(kept);
    rows.emplace_back(cells.begin(), cells.end());
  }
  PrintList(context, history::RuleColumns(), std::move(rows));
  context.out->flush();
  if (rules.empty()) *context.err << history::kNoRulesNote;
  return Status::Ok();
}

}  // namespace

void AddDbKeep(Command* db) {
  Command* const keep =
      db->Add("keep <command>", "Rules that keep history past compactions");
  keep->notes = "Example:\n\n  stratautl db keep list data";

  const auto rule = std::make_shared<history::KeepFlags>();
  Command* const set =
      keep->Add("set [--prefix PREFIX] [DIR]",
                "CHANGES THE STORE: set or replace a prefix's rule");
  AddRuleFlags(rule.get(), &set->flags);
  set->notes = Format("{}  stratautl db keep set --prefix conf/ --age 1y data",
                      kClosedOrShared);
  RunOnStore(set, rule, history::SetKeepRules);

  const auto names = std::make_shared<history::KeepFlags>();
  Command* const remove =
      keep->Add("remove [--prefix PREFIX] [DIR]",
                "CHANGES THE STORE: remove a prefix's rule");
  AddRuleNames(names.get(), &remove->flags);
  remove->notes = Format("{}  stratautl db keep remove --prefix conf/ data",
                         kClosedOrShared);
  RunOnStore(remove, names, history::RemoveKeepRules);

  const auto target = std::make_shared<LiveTarget>();
  Command* const list = keep->Add("list", "List the rules and their sizes");
  AddLiveTarget(list, target.get());
  list->notes = keep->notes;
  list->run = [target](const Context& context) {
    return ListRules(context, *target);
  };
}

void AddDbPurge(Command* db) {
  const auto flags = std::make_shared<history::PurgeFlags>();
  flags->places = "the data directory";
  Command* const purge = db->Add("purge KEY... [DIR]",
                                 "CHANGES THE STORE: remove the past of keys");
  AddPurgeFlags(flags.get(), &purge->flags);
  purge->notes = Format(
      "{}\n{}  stratautl db purge --prefix users/17/ --prefix users/42/ data",
      history::kPurgeNotes, kClosedOrShared);
  RunOnStore(purge, flags, history::RunPurge);
}

}  // namespace strata::utl
