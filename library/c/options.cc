#include "library/c/options.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <concepts>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/byte_size.h"
#include "base/format.h"
#include "base/host/threads.h"
#include "base/status.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/time_text.h"
#include "library/c/handles.h"
#include "library/c/log.h"
#include "library/c/times.h"
#include "strata/postgres.h"

namespace strata::c {
namespace {

// About 30 years; far below what overflows a Duration.
constexpr double kSecondsMax = 1e9;

bool IsPostgresUrl(std::string_view text) {
  return text.starts_with("postgres://") || text.starts_with("postgresql://");
}

Status MisplacedUrlError(const std::string& name) {
  return InvalidArgumentError(
      Format("{} cannot be a PostgreSQL URL; open a directory for the local "
             "copy, and give the URL as the option replication",
             name));
}

// Each Parse returns InvalidArgument with what the value must be.

template <typename Number>
bool ParseNumber(std::string_view text, Number* number) {
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, *number);
  return error == std::errc() && stop == end;
}

template <typename T>
Status ParseChoice(
    std::string_view text, T* field,
    std::initializer_list<std::pair<std::string_view, T>> choices) {
  std::string names;
  for (const auto& [name, value] : choices) {
    if (name == Lower(text)) {
      *field = value;
      return Status::Ok();
    }
    names.append(names.empty() ? "" : " or ").append(name);
  }
  return InvalidArgumentError(names);
}

Status Parse(std::string_view text, std::string* field) {
  *field = text;
  return Status::Ok();
}

Status Parse(std::string_view text, bool* field) {
  if (text == "1" || text == "0") text = text == "1" ? "true" : "false";
  return ParseChoice(text, field, {{"true", true}, {"false", false}});
}

template <std::integral T>
Status Parse(std::string_view text, T* field) {
  if (ParseNumber(text, field)) return Status::Ok();
  return InvalidArgumentError(std::signed_integral<T> ? "an integer"
                                                      : "an integer >= 0");
}

Status Parse(std::string_view text, Duration* field) {
  if (HasCapitalM(text)) {
    return InvalidArgumentError(
        "a time with m for minutes or mo for months, because M is ambiguous");
  }
  const std::optional<int64_t> nanos = ParseAge(text);
  if (nanos && *nanos <= kSecondsMax * 1e9) {
    *field = std::chrono::nanoseconds(*nanos);
    return Status::Ok();
  }
  const bool in_ms = Lower(text).ends_with("ms");
  if (in_ms) text.remove_suffix(2);
  double seconds = 0;
  const bool is_number = ParseNumber(Trimmed(text), &seconds);
  if (in_ms) seconds /= 1000;
  if (!is_number || !(seconds >= 0 && seconds <= kSecondsMax)) {
    return InvalidArgumentError(
        "a number of seconds from 0 to 1e9, or a time such as 7d");
  }
  *field = std::chrono::ceil<Duration>(std::chrono::duration<double>(seconds));
  return Status::Ok();
}

Status Parse(std::string_view text, DurabilityMode* field) {
  return ParseChoice(text, field,
                     {{"each_write", DurabilityMode::kEachWrite},
                      {"interval", DurabilityMode::kInterval},
                      {"none", DurabilityMode::kNone}});
}

Status Parse(std::string_view text, AuditLevel* field) {
  return ParseChoice(text, field,
                     {{"admin", AuditLevel::kAdmin},
                      {"writes", AuditLevel::kWrites},
                      {"all", AuditLevel::kAll}});
}

Status Parse(std::string_view text, BackendKind* field) {
  return ParseChoice(
      text, field,
      {{"btree", BackendKind::kBtree}, {"leveldb", BackendKind::kLevelDb}});
}

Status Parse(std::string_view text, Compression* field) {
  return ParseChoice(
      text, field,
      {{"none", Compression::kNone}, {"zstd", Compression::kZstd}});
}

Status Parse(std::string_view text, FreelistType* field) {
  return ParseChoice(
      text, field,
      {{"map", FreelistType::kMap}, {"array", FreelistType::kArray}});
}

Status Parse(std::string_view text, MmapPopulate* field) {
  if (bool on = false; Parse(text, &on).ok()) text = on ? "on" : "off";
  return ParseChoice(text, field,
                     {{"off", MmapPopulate::kOff},
                      {"on", MmapPopulate::kOn},
                      {"auto", MmapPopulate::kAuto}});
}

Status Parse(std::string_view text, double* field) {
  if (ParseNumber(text, field)) return Status::Ok();
  return InvalidArgumentError("a number");
}

Status Parse(std::string_view text, std::optional<Level>* field) {
  const StatusOr<Level> level = Level::Parse(text);
  if (!level.ok()) return InvalidArgumentError("an etcd version such as 3.5");
  *field = *level;
  return Status::Ok();
}

Status Parse(std::string_view text, std::map<std::string, std::string>* peers) {
  peers->clear();
  if (text.empty()) return Status::Ok();
  for (const std::string& peer : Split(text, ',')) {
    const size_t equals = peer.find('=');
    if (equals == std::string::npos ||
        !peers->emplace(peer.substr(0, equals), peer.substr(equals + 1))
             .second) {
      return InvalidArgumentError("a list of name=URL with distinct names");
    }
  }
  return Status::Ok();
}

template <typename T>
Status Parse(std::string_view text, std::optional<T>* field) {
  return Parse(text, &field->emplace());
}

Status Parse(std::string_view text, std::optional<Revision>* field) {
  int64_t number = 0;
  RETURN_IF_ERROR(Parse(text, &number));
  field->emplace(number);
  return Status::Ok();
}

StatusOr<Timestamp> ParseTimeText(std::string_view text, Tense tense) {
  RETURN_IF_ERROR(RefuseCapitalM(text));
  ASSIGN_OR_RETURN(const PointInTime point,
                   ParsePointInTime(text, SystemWallNow(), tense));
  return Timestamp(
      std::chrono::floor<Timestamp::duration>(Duration(point.nanos)));
}

Status Parse(std::string_view text,
             std::optional<std::chrono::system_clock::time_point>* field) {
  const StatusOr<Timestamp> time = ParseTimeText(text, Tense::kPast);
  if (time.ok()) {
    *field = *time;
    return Status::Ok();
  }
  constexpr double kYear2255 = 9e9;  // nanoseconds overflow soon after
  double seconds = 0;
  if (!ParseNumber(text, &seconds) || !(seconds > 0 && seconds < kYear2255)) {
    return InvalidArgumentError(
        Format("a time in seconds since 1970, or as text ({})",
               time.status().message()));
  }
  field->emplace(std::chrono::round<std::chrono::microseconds>(
      std::chrono::duration<double>(seconds)));
  return Status::Ok();
}

struct OctalMode {
  uint32_t* bits;
};

Status Parse(std::string_view text, OctalMode field) {
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, *field.bits, 8);
  if (error == std::errc() && stop == end) return Status::Ok();
  return InvalidArgumentError("an octal mode such as 0640");
}

template <typename Field>
struct ByteSize {
  explicit ByteSize(Field* field) : bytes(field) {}
  Field* bytes;
};

template <typename Field>
Status Parse(std::string_view text, ByteSize<Field> field) {
  const StatusOr<uint64_t> bytes = ParseByteSize(text);
  // The field's own parser knows its range, which may include negative numbers.
  const std::string number =
      bytes.ok() ? std::to_string(*bytes) : std::string(text);
  if (Parse(number, field.bytes).ok()) return Status::Ok();
  return InvalidArgumentError("a number of bytes, or a size such as 4GiB");
}

struct TimeLimit {
  Duration* limit;
};

Status Parse(std::string_view text, TimeLimit field) {
  *field.limit = Duration::max();
  if (Lower(text) == "inf" || Parse(text, field.limit).ok())
    return Status::Ok();
  return InvalidArgumentError("a number of seconds from 0 to 1e9, or inf");
}

// Parses a value into the field that it was constructed with.
struct Setter {
  template <typename Field>
  Setter(Field field)  // NOLINT: implicit, for the tables below
      : set([field](std::string_view text) { return Parse(text, field); }) {}

  std::function<Status(std::string_view)> set;
};
using Setters = std::map<std::string_view, Setter>;

Status UnknownOption(const std::string& name, const Setters& setters) {
  std::string message = Format("unknown option \"{}\"; the options are:", name);
  for (const auto& setter : setters) message.append(" ").append(setter.first);
  return InvalidArgumentError(message);
}

Status Apply(const char* const* settings, const Setters& setters) {
  for (int i = 0; settings != nullptr && settings[i] != nullptr; ++i) {
    const std::string_view setting = settings[i];
    const size_t equals = setting.find('=');
    if (equals == std::string_view::npos || setting.find(':') < equals) {
      // Not quoted: it could be a password, or a URL with one.
      return InvalidArgumentError(
          Format("options[{}] must have the form name=value", i));
    }
    const std::string name(setting.substr(0, equals));
    const std::string value(setting.substr(equals + 1));
    const auto setter = setters.find(name);
    if (setter == setters.end()) return UnknownOption(name, setters);
    if (const Status set = setter->second.set(value); !set.ok()) {
      if (IsPostgresUrl(value))
        return MisplacedUrlError(Format("option {}", name));
      return InvalidArgumentError(Format("option {} must be {}, not \"{}\"",
                                         name, set.message(), value));
    }
  }
  return Status::Ok();
}

// The options that a single-node store and a member have in common.
Setters StoreSetters(DbOptions* db) {
  ArchiveOptions* const archive = &db->archive;
  archive->s3.driver = GetS3Driver();
  db->logger = ProgramLogger();
  return {
      {"archive_url", &archive->url},
      {"archive_key_file", &archive->key_file},
      {"archive_interval", &archive->interval},
      {"archive_retention", &archive->retention},
      {"archive_s3_sse", &archive->s3.sse},
      {"archive_s3_sse_kms_key_id", &archive->s3.sse_kms_key_id},
      {"cache_bytes", ByteSize(&db->cache_bytes)},
      {"compression", &db->compression},
      {"create_if_missing", &db->create_if_missing},
      {"directory_mode", OctalMode{&db->directory_mode}},
      {"error_if_exists", &db->error_if_exists},
      {"file_mode", OctalMode{&db->file_mode}},
      {"fill_fraction", &db->btree.fill_fraction},
      {"freelist_sync", &db->btree.freelist_sync},
      {"freelist_type", &db->btree.freelist_type},
      {"index_value_bytes", ByteSize(&db->index_value_bytes)},
      {"keep_age", &db->auto_compaction.keep_age},
      {"keep_bytes", ByteSize(&db->auto_compaction.keep_bytes)},
      {"keep_revisions", &db->auto_compaction.keep_revisions},
      {"level", &db->level},
      {"lock_timeout", TimeLimit{&db->lock_timeout}},
      {"max_request_bytes", ByteSize(&db->max_request_bytes)},
      {"max_tail_bytes", ByteSize(&db->max_tail_bytes)},
      {"max_txn_ops", &db->max_txn_ops},
      {"mlock", &db->btree.mlock},
      {"mmap_populate", &db->btree.mmap_populate},
      {"page_size", ByteSize(&db->btree.page_size)},
      {"quota_bytes", ByteSize(&db->quota_bytes)},
  };
}

struct ReplicationSettings {
  std::optional<std::string> url;
  std::optional<std::string> name;
  std::optional<Duration> timeout;
  std::optional<uint64_t> snapshot_bytes;
};

// No error quotes the URL, which may have a password.
Status UseReplication(const ReplicationSettings& given, DbOptions* db) {
  if (!given.url.has_value()) {
    if (!given.name && !given.timeout && !given.snapshot_bytes) {
      return Status::Ok();
    }
    return InvalidArgumentError(
        "the options replication_name, replication_timeout and "
        "replication_snapshot_bytes need the option replication");
  }
  // Also if it is empty: an unset variable must not give a private store.
  if (!IsPostgresUrl(*given.url)) {
    return InvalidArgumentError(
        "option replication must be a URL that starts with postgres:// or "
        "postgresql://");
  }
  // Db::Open would ignore the plug-in, and return stale data.
  if (db->read_only) {
    return InvalidArgumentError(
        "option read_only must be false with replication; to read a local copy "
        "without the database, omit replication");
  }
  PostgresOptions postgres;
  postgres.logger = db->logger;
  postgres.name = given.name.value_or(postgres.name);
  db->replication_timeout = given.timeout.value_or(db->replication_timeout);
  postgres.timeout = db->replication_timeout;
  if (postgres.timeout < std::chrono::milliseconds(100) ||
      postgres.timeout > std::chrono::hours(1)) {
    return InvalidArgumentError(
        "option replication_timeout must be from 0.1 to 3600 seconds");
  }
  db->replication_snapshot_bytes =
      given.snapshot_bytes.value_or(db->replication_snapshot_bytes);
  db->replication = NewPostgresReplication(*given.url, postgres);
  return Status::Ok();
}

// Parses `text` into `field`, for a function whose output is `output`.
template <typename Field>
const strata_error* ParseArgument(const char* name, const char* text,
                                  Field field, int64_t* output) {
  return Guard([&]() -> Status {
    if (output == nullptr) return NullError("the output argument");
    *output = 0;
    if (name == nullptr || text == nullptr) return NullError("name or text");
    Status parsed = Parse(text, field);
    if (parsed.ok()) return parsed;
    *output = 0;
    return InvalidArgumentError(Format("{} must be {}, not {}", name,
                                       parsed.message(), QuotedShort(text)));
  });
}

}  // namespace

extern "C" {

const strata_error* strata_parse_duration(const char* name, const char* text,
                                          int64_t* nanoseconds) {
  Duration parsed{};
  const strata_error* const error =
      ParseArgument(name, text, &parsed, nanoseconds);
  if (error == nullptr) *nanoseconds = parsed.count();
  return error;
}

const strata_error* strata_parse_time(const char* text, int future,
                                      int64_t* time_us) {
  return Guard([&]() -> Status {
    if (time_us == nullptr) return NullError("the output argument");
    *time_us = 0;
    if (text == nullptr) return NullError("text");
    ASSIGN_OR_RETURN(
        const Timestamp time,
        ParseTimeText(text, future != 0 ? Tense::kAny : Tense::kPast));
    *time_us = ToMicroseconds(time);
    return Status::Ok();
  });
}

const strata_error* strata_parse_day(const char* text, int64_t* begin_us,
                                     int64_t* end_us) {
  return Guard([&]() -> Status {
    if (begin_us == nullptr || end_us == nullptr)
      return NullError("an output argument");
    *begin_us = *end_us = 0;
    if (text == nullptr) return NullError("text");
    RETURN_IF_ERROR(RefuseCapitalM(text));
    ASSIGN_OR_RETURN(const PointInTime point,
                     ParsePointInTime(text, SystemWallNow(), Tense::kAny));
    if (point.form != PointInTime::Form::kDay) return Status::Ok();
    *begin_us = point.nanos / 1000;
    *end_us = point.day_end / 1000;
    return Status::Ok();
  });
}

const strata_error* strata_parse_size(const char* name, const char* text,
                                      int64_t* bytes) {
  return ParseArgument(name, text, ByteSize(bytes), bytes);
}

}  // extern "C"

Status CheckLocation(const char* name, const char* location) {
  if (location == nullptr) return NullError(name);
  return std::ranges::any_of(Split(location, ','), IsPostgresUrl)
             ? MisplacedUrlError(name)
             : Status::Ok();
}

StatusOr<DbOptions> ParseDbOptions(const char* const* settings) {
  DbOptions db;
  ReplicationSettings replication;
  Setters setters = StoreSetters(&db);
  setters.insert({
      {"backend", &db.backend},
      {"durability", &db.durability.mode},
      {"in_memory", &db.in_memory},
      {"local_reads", &db.local_reads},
      {"read_only", &db.read_only},
      {"replication", &replication.url},
      {"replication_name", &replication.name},
      {"replication_snapshot_bytes", ByteSize(&replication.snapshot_bytes)},
      {"replication_timeout", &replication.timeout},
      {"shared", &db.shared},
      {"shared_timeout", &db.shared_timeout},
      {"sync_interval", &db.durability.interval},
  });
  RETURN_IF_ERROR(Apply(settings, setters));
  RETURN_IF_ERROR(UseReplication(replication, &db));
  for (; settings != nullptr && *settings != nullptr; ++settings) {
    const std::string_view setting = *settings;
    db.given_options.emplace_back(setting.substr(0, setting.find('=')));
  }
  return db;
}

StatusOr<MemberOptions> ParseMemberOptions(const char* const* settings) {
  MemberOptions member;
  Setters setters = StoreSetters(&member.db);
  setters.insert({
      {"audit_log", &member.audit.path},
      {"audit_log_level", &member.audit.level},
      {"audit_log_max_backups", &member.audit.max_backups},
      {"audit_log_max_bytes", &member.audit.max_bytes},
      {"auto_rejoin", &member.auto_rejoin},
      {"avoid_leadership", &member.avoid_leadership},
      {"client_ca_file", &member.client_tls.ca_file},
      {"client_cert_file", &member.client_tls.cert_file},
      {"client_key_file", &member.client_tls.key_file},
      {"client_url", &member.client_url},
      {"cluster_token", &member.cluster_token},
      {"election_timeout", &member.election_timeout},
      {"force_new_cluster", &member.force_new_cluster},
      {"heartbeat_interval", &member.heartbeat_interval},
      {"ignore_archived_data", &member.ignore_archived_data},
      {"join", &member.join},
      {"listen_client_url", &member.listen_client_url},
      {"listen_peer_url", &member.listen_peer_url},
      {"local_reads", &member.db.local_reads},
      {"metrics_url", &member.metrics_url},
      {"name", &member.name},
      {"peer_ca_file", &member.peer_tls.ca_file},
      {"peer_cert_file", &member.peer_tls.cert_file},
      {"peer_key_file", &member.peer_tls.key_file},
      {"peers", &member.peers},
      {"recover_from", &member.recover_from},
      {"recovery_discard_later_commits",
       &member.recovery_discard_later_commits},
      {"recovery_id", &member.recovery_id},
      {"keep_revision", &member.keep_revision},
      {"restore_from_archive", &member.restore_from_archive},
      {"snapshot_count", &member.snapshot_count},
  });
  RETURN_IF_ERROR(Apply(settings, setters));
  return member;
}

StatusOr<ClientOptions> ParseClientOptions(const char* const* settings) {
  ClientOptions client = {.logger = ProgramLogger()};
  const Setters setters = {
      {"ca_file", &client.tls.ca_file},
      {"call_timeout", &client.call_timeout},
      {"cert_file", &client.tls.cert_file},
      {"connect_timeout", &client.connect_timeout},
      {"connections", &client.connections},
      {"keepalive_time", &client.keepalive_time},
      {"keepalive_timeout", &client.keepalive_timeout},
      {"key_file", &client.tls.key_file},
      {"max_answer_bytes", ByteSize(&client.max_answer_bytes)},
      {"password", &client.password},
      {"server_name", &client.tls.server_name},
      {"token", &client.token},
      {"trust_any_server", &client.tls.trust_any_server},
      {"user", &client.user},
  };
  RETURN_IF_ERROR(Apply(settings, setters));
  return client;
}

StatusOr<RestoreBackupOptions> ParseRestoreOptions(
    const char* const* settings) {
  RestoreBackupOptions restore = {.s3 = {.driver = GetS3Driver()},
                                  .logger = ProgramLogger()};
  const Setters setters = {
      {"archive_key_file", &restore.archive_key_file},
      {"compression", &restore.compression},
      {"directory_mode", OctalMode{&restore.directory_mode}},
      {"disable_auth", &restore.disable_auth},
      {"file_mode", OctalMode{&restore.file_mode}},
      {"keep_purged", &restore.keep_purged},
      {"keep_revision", &restore.keep_revision},
      {"timeline", &restore.timeline},
      {"to_revision", &restore.to_revision},
      {"to_time", &restore.to_time},
  };
  RETURN_IF_ERROR(Apply(settings, setters));
  return restore;
}

StatusOr<RepairOptions> ParseRepairOptions(const char* const* settings) {
  RepairOptions repair;
  const Setters setters = {
      {"directory_mode", OctalMode{&repair.directory_mode}},
      {"disable_auth", &repair.disable_auth},
      {"file_mode", OctalMode{&repair.file_mode}},
      {"keep_revision", &repair.keep_revision},
      {"max_listed", &repair.max_listed},
      {"quorum_lost", &repair.quorum_lost},
      {"wal_dir", &repair.wal_dir},
  };
  RETURN_IF_ERROR(Apply(settings, setters));
  return repair;
}

}  // namespace strata::c
