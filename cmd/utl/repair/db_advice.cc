#include <algorithm>

#include "base/bytes.h"
#include "base/format.h"
#include "base/wire.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/readers/db_reader.h"
#include "cmd/utl/readers/log_check.h"
#include "cmd/utl/repair/advice.h"
#include "cmd/utl/repair/commands.h"
#include "cmd/utl/repair/trial_start.h"
#include "cmd/utl/snapshot/snapshot_status.h"
#include "engine/backends/backend_dir.h"
#include "engine/meta.h"
#include "node/directory/data_dir.h"
#include "node/repair/row_checker.h"
#include "node/state/cluster.h"
#include "wal/unsynced_log.h"

namespace strata::utl {
namespace {

struct AdviceArguments {
  Target target;
  std::string wal_dir;
  std::string snapshots;
};

// If the visited B+tree page is a leaf that has the applied log index or the
// cluster's members, copies them into `state`.
void ReadLeaf(const engine::btree::Checker::Visit& visit, StateFacts* state) {
  if (!visit.page.is_leaf() || visit.bucket.size() != 1) return;
  engine::btree::Item item;
  for (int i = 0; i < visit.page.count() && visit.page.Get(i, &item); ++i) {
    if (visit.bucket[0] == engine::TableName(engine::Table::kMeta) &&
        item.key == engine::meta::kConsistentIndex &&
        item.value.size() == sizeof(uint64_t)) {
      state->applied = LogIndex(LoadBig64(item.value.data()));
    } else if (visit.bucket[0] == engine::TableName(engine::Table::kMembers)) {
      auto member = snapshot::DecodeMemberJson(item.value);
      if (member.ok()) state->members.push_back(std::move(*member));
    }
  }
}

// Checks the tree that a meta page points to as `db check` does, and reads as
// much of it as possible.
Status ReadState(const engine::btree::Inspection& file, int slot,
                 StateFacts* state) {
  node::repair::RowChecker checker(&file, slot, [state](const Status& fault) {
    if (state->faults++ == 0) state->first_fault = fault.message();
  });
  const auto read = [state](const engine::btree::Checker::Visit& visit) {
    ReadLeaf(visit, state);
    return Status::Ok();
  };
  RETURN_IF_ERROR(checker.Run(read).status());
  state->transaction = checker.tree().meta.tx;
  state->records = checker.records();
  state->revision = checker.revision();
  return Status::Ok();
}

Status ReadDb(const Context& context, const std::string& path, DbFacts* db) {
  db->path = path;
  db->exists = context.env->Exists(path);
  if (!db->exists) return Status::Ok();
  ASSIGN_OR_RETURN(const auto file,
                   engine::btree::Inspection::Open(context.env, path));
  for (const Status& fault : file->faults()) {
    db->file_faults.push_back(fault.message());
  }
  db->newest = file->metas().Newest();
  for (int slot = 0; slot < 2; ++slot) {
    db->states[slot].meta_fault = file->metas().faults[slot];
    if (db->states[slot].meta_fault.empty()) {
      RETURN_IF_ERROR(ReadState(*file, slot, &db->states[slot]));
    }
  }
  return Status::Ok();
}

// Returns the newest intact .snap file, and lists all of them.
snapshot::RaftSnapshot ReadSnapFiles(const Context& context,
                                     const std::string& directory,
                                     Facts* facts) {
  snapshot::RaftSnapshot newest;
  const auto names = context.env->List(directory);
  if (!names.ok()) return newest;
  for (const std::string& name : *names) {
    if (!name.ends_with(".snap")) continue;
    const std::string path = JoinPath(directory, name);
    auto snapshot = snapshot::ReadSnapFile(context.env, path);
    if (!snapshot.ok()) {
      facts->bad_snap_files.push_back(path);
      continue;
    }
    facts->snap_files.push_back(path);
    if (snapshot->index >= newest.index) newest = std::move(*snapshot);
  }
  return newest;
}

// The members according to the newest .snap file and the log after it. If there
// is a gap between the two, or damage in the log, the db file is used instead.
std::vector<snapshot::MemberRecord> ReadMembers(
    const snapshot::RaftSnapshot& snapshot, const LogReport& log,
    const Facts& facts) {
  const DbFacts& db = facts.db;
  if (!facts.log.GoesOnFrom(snapshot.index) && db.newest >= 0 &&
      !db.states[db.newest].members.empty()) {
    return db.states[db.newest].members;
  }
  snapshot::Membership start;
  if (snapshot.index != LogIndex()) {
    auto decoded = snapshot::DecodeV2Store(snapshot.data);
    if (decoded.ok()) start = std::move(*decoded);
  }
  node::Cluster cluster(start, snapshot.conf_state);
  // An intact log also has the members' names, which are ordinary entries.
  for (const raft::Entry& entry :
       log.whole() ? log.entries : log.membership_changes) {
    if (entry.index <= snapshot.index) continue;
    const auto command = node::DecodeCommand(entry);
    // Skip entries that cannot be decoded.
    if (command.ok()) cluster.Apply(*command, nullptr).IgnoreError();
  }
  std::vector<snapshot::MemberRecord> members;
  for (const auto& [id, member] : cluster.membership().members) {
    members.push_back(member);
  }
  return members;
}

MemberId ReadSelf(std::string_view metadata) {
  wire::Reader reader(metadata);
  wire::Field field;
  while (reader.Next(&field)) {
    if (field.number == 1) return MemberId(field.varint);
  }
  return MemberId();
}

StatusOr<LogReport> ReadLog(const Context& context, Facts* facts) {
  LogFacts& log = facts->log;
  log.exists = Wal::Exists(context.env, log.directory);
  if (!log.exists) return LogReport();
  // Whether the log reaches the applied index is checked below, for each state
  // of the db file.
  auto checked = CheckLog(context, log.directory, LogIndex());
  if (IsDamage(checked.status())) {
    log.faults.push_back(checked.status().message());
    return LogReport();
  }
  ASSIGN_OR_RETURN(LogReport report, std::move(checked));
  for (const Status& fault : report.faults) {
    log.faults.push_back(fault.message());
  }
  log.first_index = report.first_index;
  log.last_index = report.last_index;
  log.torn = report.torn;
  const int newest = facts->db.newest;
  if (newest >= 0 && facts->db.states[newest].applied > log.last_index &&
      log.faults.empty()) {
    log.faults.push_back(Format("{} ends at entry {}, but the db file has {}",
                                log.directory, log.last_index,
                                facts->db.states[newest].applied));
  }
  return report;
}

// Everything in a data directory besides the db file.
Status ReadDirectory(const Context& context, const std::string& data_dir,
                     const std::string& wal_dir, Facts* facts) {
  facts->has_data_dir = true;
  facts->data_dir = data_dir;
  facts->wal_dir = wal_dir;
  node::NodeOptions member;
  member.data_dir = data_dir;
  facts->copies_shared_log =
      context.env->Exists(node::DataPaths(member).shared);
  if (facts->copies_shared_log) return Status::Ok();
  facts->log.directory = wal_dir.empty() ? WalIn(data_dir) : wal_dir;
  const snapshot::RaftSnapshot snapshot =
      ReadSnapFiles(context, SnapIn(data_dir), facts);
  {
    ASSIGN_OR_RETURN(const LogReport log, ReadLog(context, facts));
    facts->self = ReadSelf(log.metadata);
    facts->others = ReadMembers(snapshot, log, *facts);
  }
  const bool alone = facts->self == MemberId() && facts->others.size() == 1;
  std::erase_if(facts->others, [&](const snapshot::MemberRecord& member) {
    return alone || member.id == facts->self;
  });
  if (!facts->db.whole() || !facts->log.exists) return Status::Ok();
  const Status start = TrialStart(context.env, data_dir, facts->log.directory,
                                  facts->bad_snap_files);
  facts->starts = start.ok();
  if (!start.ok() && facts->db.newest >= 0) {
    const auto left =
        wal::ReadUnsyncedLog(context.env, facts->log.directory,
                             facts->db.states[facts->db.newest].applied);
    facts->rebuilds_log = left.ok() && left->has_value();
  }
  // A trial ends where a start replaces the .snap file that was moved away.
  facts->starts |= start.code() == Code::kUnimplemented && facts->log.whole() &&
                   !facts->bad_snap_files.empty();
  // Other errors are about flags and membership, and are not damage.
  if (IsDamage(start) || start.code() == Code::kNotFound) {
    facts->start_fault = start.message();
  }
  return Status::Ok();
}

Status ReadBackups(const Context& context, const std::string& directory,
                   Facts* facts) {
  if (directory.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto names, context.env->List(directory));
  for (const std::string& name : names) {
    BackupFacts backup{.path = JoinPath(directory, name)};
    const auto status = ReadSnapshotStatus(context, backup.path);
    if (status.ok()) {
      backup.revision = status->revision;
    } else {
      backup.fault = status.status().message();
    }
    facts->backups.push_back(std::move(backup));
  }
  return Status::Ok();
}

Json StateJson(const DbFacts& db, int slot) {
  const StateFacts& state = db.states[slot];
  if (!state.meta_fault.empty()) return {{"fault", state.meta_fault}};
  Json json = {{"transaction", state.transaction},
               {"newest", slot == db.newest},
               {"faults", state.faults},
               {"records", state.records},
               {"revision", state.revision.value()},
               {"applied", state.applied.value()}};
  if (state.faults > 0) json["first_fault"] = state.first_fault;
  return json;
}

Json FactsJson(const Facts& facts) {
  Json json = {{"db", facts.db.path}, {"db_exists", facts.db.exists}};
  if (facts.db.exists && !facts.db.is_leveldb) {
    json["db_whole"] = facts.db.whole();
    json["db_faults"] = facts.db.file_faults;
    for (int slot = 0; slot < 2; ++slot) {
      json["meta_" + std::to_string(slot)] = StateJson(facts.db, slot);
    }
  }
  if (facts.copies_shared_log) {
    json["log"] = "shared, in a database";
  } else if (facts.has_data_dir) {
    json["log"] = facts.log.directory;
    json["log_whole"] = facts.log.whole();
    json["log_faults"] = facts.log.faults;
    json["log_first_index"] = facts.log.first_index.value();
    json["log_last_index"] = facts.log.last_index.value();
    json["log_torn_tail"] = facts.log.torn;
    json["snap_files"] = facts.snap_files;
    json["damaged_snap_files"] = facts.bad_snap_files;
    if (facts.log.whole() && !facts.start_fault.empty()) {
      json["start_fault"] = facts.start_fault;
    }
    json["other_members"] = facts.others.size();
  }
  for (const BackupFacts& backup : facts.backups) {
    Json one = {{"file", backup.path}};
    if (backup.fault.empty()) {
      one["revision"] = backup.revision;
    } else {
      one["fault"] = backup.fault;
    }
    json["snapshots"].push_back(std::move(one));
  }
  return json;
}

void Print(const Context& context, const Facts& facts,
           const std::vector<Advice>& advice) {
  Json json = FactsJson(facts);
  if (context.format == OutputFormat::kJson) {
    json["advice"] = Json::array();
    for (const Advice& one : advice) {
      json["advice"].push_back(
          {{"action", one.action}, {"why", one.why}, {"loses", one.loses}});
    }
    *context.out << Dump(json) << "\n";
    return;
  }
  PrintFields(context, json);
  if (facts.whole()) {
    *context.out << (facts.has_data_dir
                         ? "\nNo damage found; no action is needed.\n"
                         : "\nThis file is intact. To check the log too, name "
                           "the data directory.\n");
    // A member may not have logged its own removal.
    if (facts.has_data_dir && !facts.others.empty()) {
      *context.out
          << "If the cluster has removed this member, only `stratautl snapshot "
             "save FILE --data-dir DIR` and a restore can use its data.\n";
    }
    return;
  }
  *context.out << "\nRecovery options, least data loss first:\n";
  int number = 0;
  for (const Advice& one : advice) {
    *context.out << ++number << ". " << one.action
                 << "\n   because: " << one.why << "\n   loses: " << one.loses
                 << "\n";
  }
  if (advice.empty()) {
    *context.out
        << "no readable data is left; use --snapshots to search for backups\n";
  }
}

// REQUIRES: !facts.whole()
Status FirstFault(const Facts& facts) {
  const DbFacts& db = facts.db;
  for (const auto* faults : {&db.file_faults, &facts.log.faults}) {
    if (!faults->empty()) return DataLossError(faults->front());
  }
  if (!db.exists) return NotFoundError(Format("{}: no such file", db.path));
  if (db.newest >= 0 && !db.whole()) {
    return DataLossError(db.states[db.newest].first_fault);
  }
  if (!facts.log.exists) {
    return NotFoundError(Format(
        "there is no log in {}; if it is elsewhere, name it with --wal-dir",
        facts.log.directory));
  }
  if (!facts.start_fault.empty()) return DataLossError(facts.start_fault);
  if (facts.bad_snap_files.empty())
    return DataLossError(Format("{}: damaged", db.path));
  return DataLossError(Format("{}: damaged", facts.bad_snap_files.front()));
}

Status GiveAdvice(const Context& context, const AdviceArguments& options) {
  const std::string data_dir = DataDirOf(context.env, options.target);
  const auto path = DatabasePath(context.env, options.target);
  Facts facts;
  if (path.status().code() == Code::kFailedPrecondition) {
    facts.db.path =
        engine::BackendPath(SnapIn(data_dir), BackendKind::kLevelDb);
    facts.db.exists = true;
    facts.db.is_leveldb = true;
  } else {
    RETURN_IF_ERROR(path.status());
    RETURN_IF_ERROR(ReadDb(context, *path, &facts.db));
  }
  if (!data_dir.empty()) {
    RETURN_IF_ERROR(ReadDirectory(context, data_dir, options.wal_dir, &facts));
  }
  // With a LevelDB, only damage in the other files can be seen.
  if (facts.db.is_leveldb && facts.log.whole() &&
      facts.bad_snap_files.empty()) {
    return path.status();
  }
  RETURN_IF_ERROR(ReadBackups(context, options.snapshots, &facts));
  Print(context, facts, Advise(facts));
  return facts.whole() ? Status::Ok() : FirstFault(facts);
}

}  // namespace

void AddDbAdvice(Command* db) {
  auto options = std::make_shared<AdviceArguments>();
  Command* command =
      db->Add("advice", "Diagnose damage and suggest how to recover");
  AddTarget(command, &options->target, "FILE");
  command->flags.Add("wal-dir", &options->wal_dir,
                     "The member's --wal-dir, if it has one");
  command->flags.Add("snapshots", &options->snapshots,
                     "A directory of saved snapshots to choose from");
  command->notes =
      "Checks the db file and, in a data directory, the log and the .snap\n"
      "files, and simulates a start. Lists the recovery options, least data\n"
      "loss first. Changes nothing. Exits with 0 if nothing is damaged.\n"
      "Example:\n\n"
      "  stratautl db advice --data-dir data --snapshots /backup";
  SetRun(command, options, GiveAdvice);
}

}  // namespace strata::utl
