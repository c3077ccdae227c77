// Puts through the PostgreSQL plug-in, or plain inserts of the same keys and
// values into the same server, or the delay until another instance's watch has
// a put. bench/postgres_compare.py runs them.
#if __has_include(<libpq-fe.h>)
#include <libpq-fe.h>
#else
#include <postgresql/libpq-fe.h>  // Debian
#endif

#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/bytes.h"
#include "base/cli/parse.h"
#include "base/cli/process.h"
#include "base/format.h"
#include "base/status.h"
#include "bench/measure/histogram.h"
#include "bench/print_json.h"
#include "strata/db.h"
#include "strata/postgres.h"

namespace strata::bench {
namespace {

using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;
// Makes one durable write. Used by one thread.
using Writer =
    std::function<Status(const std::string& key, const std::string& value)>;

struct Options {
  std::string op = "put";
  std::string connection;
  std::string name = "bench";
  std::string directory;
  size_t writers = 1;
  size_t value_bytes = 256;
  int warm_up_ms = 300;
  int duration_ms = 2000;
};

StatusOr<std::unique_ptr<Db>> OpenInstance(const Options& options,
                                           const std::string& name) {
  return Db::Open(options.directory + "/" + name,
                  {.replication = NewPostgresReplication(
                       options.connection, {.name = options.name})});
}

// One store for all writers.
StatusOr<std::vector<Writer>> PutWriters(const Options& options) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Db> db,
                   OpenInstance(options, "writer"));
  return std::vector<Writer>(
      options.writers, [db](const std::string& key, const std::string& value) {
        return db->Put(key, value).status();
      });
}

// The plug-in's statement without a store: the least that a put can cost.
std::vector<Writer> AppendWriters(const Options& options) {
  std::vector<Writer> writers;
  while (writers.size() < options.writers) {
    writers.push_back([log = NewPostgresReplication(options.connection,
                                                    {.name = options.name})](
                          const std::string& key, const std::string& value) {
      const std::string bytes = key + value;
      const std::string_view entry = bytes;
      return log->Append({&entry, 1});
    });
  }
  return writers;
}

Status Outcome(PGconn* connection, PGresult* result) {
  const bool ok = PQresultStatus(result) == PGRES_COMMAND_OK;
  PQclear(result);
  return ok ? Status::Ok() : UnavailableError(PQerrorMessage(connection));
}

// A connection and a prepared statement for each writer.
StatusOr<std::vector<Writer>> InsertWriters(const Options& options) {
  const std::string create =
      Format("CREATE TABLE {} (id bigserial PRIMARY KEY, k bytea, v bytea)",
             options.name);
  const std::string insert =
      Format("INSERT INTO {} (k, v) VALUES ($1, $2)", options.name);
  std::vector<Writer> writers;
  while (writers.size() < options.writers) {
    const std::shared_ptr<PGconn> owned(PQconnectdb(options.connection.c_str()),
                                        PQfinish);
    PGconn* const db = owned.get();
    if (PQstatus(db) != CONNECTION_OK) {
      return UnavailableError(PQerrorMessage(db));
    }
    if (writers.empty()) {
      RETURN_IF_ERROR(Outcome(db, PQexec(db, create.c_str())));
    }
    RETURN_IF_ERROR(
        Outcome(db, PQprepare(db, "insert", insert.c_str(), 0, nullptr)));
    writers.push_back(
        [owned](const std::string& key, const std::string& value) {
          const char* const values[] = {key.data(), value.data()};
          const int sizes[] = {static_cast<int>(key.size()),
                               static_cast<int>(value.size())};
          const int binary[] = {1, 1};
          return Outcome(owned.get(), PQexecPrepared(owned.get(), "insert", 2,
                                                     values, sizes, binary, 1));
        });
  }
  return writers;
}

StatusOr<std::vector<Writer>> NewWriters(const Options& options) {
  if (options.op == "append") return AppendWriters(options);
  return options.op == "insert" ? InsertWriters(options) : PutWriters(options);
}

// Each value begins with the time at which its write began.
Status RecordDelays(Db* db, Clock::time_point begin, Clock::time_point end,
                    Histogram* delays) {
  ASSIGN_OR_RETURN(const auto watch,
                   db->Watch({.range = {.key = "0", .end = ":"}}));
  while (Clock::now() < end) {
    ASSIGN_OR_RETURN(const auto next, watch->Next(end - Clock::now()));
    const auto now = Clock::now();
    if (!next.has_value() || now < begin) continue;
    for (const WatchedChange& change : next->changes) {
      delays->Add(now.time_since_epoch().count() -
                  LoadBig64(change.kv->value.data()));
    }
  }
  return Status::Ok();
}

StatusOr<Json> Measure(const Options& options) {
  ASSIGN_OR_RETURN(const std::vector<Writer> writers, NewWriters(options));
  std::unique_ptr<Db> watcher;
  if (options.op == "watch") {
    ASSIGN_OR_RETURN(watcher, OpenInstance(options, "watcher"));
  }
  const auto begin =
      Clock::now() + std::chrono::milliseconds(options.warm_up_ms);
  const auto end = begin + std::chrono::milliseconds(options.duration_ms);
  std::vector<Histogram> latencies(writers.size());
  std::vector<Status> statuses(writers.size());
  std::vector<std::thread> threads;
  threads.reserve(writers.size());
  for (size_t i = 0; i < writers.size(); ++i) {
    threads.emplace_back([&, i] {
      uint64_t key = 1'000'000'000'000'000 + i;  // 16 digits
      std::string value(options.value_bytes, 'v');
      for (auto start = Clock::now(); start < end && statuses[i].ok();) {
        StoreBig64(value.data(), start.time_since_epoch().count());
        statuses[i] = writers[i](std::to_string(key += writers.size()), value);
        const auto done = Clock::now();
        if (watcher == nullptr && done >= begin && done < end) {
          latencies[i].Add(Duration(done - start).count());
        }
        start = done;
      }
    });
  }
  Histogram all;
  const Status watched = watcher == nullptr
                             ? Status::Ok()
                             : RecordDelays(watcher.get(), begin, end, &all);
  for (std::thread& thread : threads) thread.join();
  RETURN_IF_ERROR(watched);
  for (const Status& status : statuses) RETURN_IF_ERROR(status);
  for (const Histogram& latency : latencies) all.Merge(latency);
  const Json json = {{"per_second", all.total() * 1e3 / options.duration_ms},
                     {"p50_us", all.Quantile(0.5) / 1e3},
                     {"p99_us", all.Quantile(0.99) / 1e3}};
  return json;
}

int Main(int argc, char** argv) {
  line::Command root(
      "postgres_bench [flags]",
      "Puts through the PostgreSQL plug-in, or inserts directly.");
  Options options;
  line::Flags& flags = root.flags;
  flags.AddChoice("op", &options.op, {"put", "append", "insert", "watch"},
                  "What is timed");
  flags.Add("connection", &options.connection, "For libpq")->required = true;
  flags.Add("name", &options.name, "Of a new log or table");
  flags.Add("dir", &options.directory, "Of a new store")->required = true;
  flags.Add("writers", &options.writers, "From 1 to 1000");
  flags.Add("value-bytes", &options.value_bytes, "From 8 to 1048576");
  flags.Add("warm-up-ms", &options.warm_up_ms, "How long to run unmeasured");
  flags.Add("duration-ms", &options.duration_ms, "How long to measure");
  const line::ParsedLine parsed =
      line::Parse(&root, line::TakeArguments(argc, argv));
  if (const auto handled = line::HandleUsage(parsed, &std::cout)) {
    return line::Report(*handled, &std::cout, &std::cerr);
  }
  if (options.writers < 1 || options.writers > 1000 ||
      options.value_bytes < 8 || options.value_bytes > 1 << 20 ||
      options.duration_ms < 1) {
    return PrintJson(
        InvalidArgumentError("a number is out of range; see --help"));
  }
  return PrintJson(Measure(options));
}

}  // namespace
}  // namespace strata::bench

int main(int argc, char** argv) { return strata::bench::Main(argc, argv); }
