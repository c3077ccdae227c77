// Fuzzes the reader of kine's SQLite file. The input fills kine's table with
// values of any type, and then damages the file. The reader refuses the file,
// or returns keys that a store can hold.

#include <sqlite3.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "base/env.h"
#include "extras/imports/kine/kine_table.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::utl {
namespace {

constexpr size_t kPageBytes = 512;
constexpr int kColumns = 7;
constexpr char kSchema[] = R"(
    PRAGMA page_size = 512;
    CREATE TABLE kine(id INTEGER PRIMARY KEY, name INTEGER, created INTEGER,
        deleted INTEGER, create_revision INTEGER, prev_revision INTEGER,
        lease INTEGER, value BLOB, old_value BLOB);
    CREATE INDEX kine_name_id_index ON kine(name, id);
    INSERT INTO kine VALUES(1, 'compact_rev_key', 1, 0, 0, 0, 0, '', NULL))";
constexpr char kInsert[] = R"(
    REPLACE INTO kine(id, name, created, deleted, create_revision, lease, value)
    VALUES(?, ?, ?, ?, ?, ?, ?))";

// In the fuzzer's input, each cell of the table begins with one of these type
// bytes. Any lower byte is itself the value, a small integer.
enum Cell : uint8_t { kNull = 250, kReal, kLarge, kBlob, kText, kCompactKey };

void Bind(fuzz::Input* input, sqlite3_stmt* insert, int column) {
  const uint8_t cell = input->Byte();
  if (cell < kNull) {
    sqlite3_bind_int(insert, column, cell);
  } else if (cell == kNull) {
    sqlite3_bind_null(insert, column);
  } else if (cell == kReal) {
    sqlite3_bind_double(insert, column, input->Byte() / 4.0);
  } else if (cell == kLarge) {
    sqlite3_bind_int64(insert, column,
                       static_cast<int64_t>(input->Below(UINT64_MAX)));
  } else {
    const std::string bytes =
        cell == kCompactKey ? "compact_rev_key_apiserver" : input->Bytes(255);
    const int size = static_cast<int>(bytes.size());
    if (cell == kBlob) {
      sqlite3_bind_blob(insert, column, bytes.data(), size, SQLITE_TRANSIENT);
    } else {
      sqlite3_bind_text(insert, column, bytes.data(), size, SQLITE_TRANSIENT);
    }
  }
}

std::string MakeKineFile(fuzz::Input* input) {
  sqlite3* db = nullptr;
  sqlite3_stmt* insert = nullptr;
  CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK &&
        sqlite3_exec(db, kSchema, nullptr, nullptr, nullptr) == SQLITE_OK &&
        sqlite3_prepare_v2(db, kInsert, -1, &insert, nullptr) == SQLITE_OK);
  for (uint64_t rows = input->Below(16); rows > 0; --rows) {
    for (int column = 1; column <= kColumns; ++column)
      Bind(input, insert, column);
    sqlite3_step(insert);  // SQLite refuses an id that is not an integer
    sqlite3_reset(insert);
  }
  sqlite3_finalize(insert);
  sqlite3_int64 size = 0;
  unsigned char* const bytes = sqlite3_serialize(db, "main", &size, 0);
  std::string file(fuzz::BytesOf(bytes, size));
  sqlite3_free(bytes);
  sqlite3_close(db);
  return file;
}

Status ReadKineFile(const std::string& path) {
  ASSIGN_OR_RETURN(const auto table,
                   KineTable::Open("sqlite://" + path, /*stop=*/nullptr));
  Revision last;
  RETURN_IF_ERROR(table->ForEachKey([&](const KeyValue& kv) {
    CHECK(!kv.key.empty() && kv.version >= 1 && kv.lease >= LeaseId());
    CHECK(Revision() < kv.create_revision &&
          kv.create_revision <= kv.mod_revision);
    CHECK(last < kv.mod_revision && kv.mod_revision <= table->revision());
    last = kv.mod_revision;
    return Status::Ok();
  }));
  return table->CheckUnused();
}

void TestKineFile(fuzz::Input input) {
  std::string file = MakeKineFile(&input);
  fuzz::Damage(&input, kPageBytes, &file);
  // SQLite opens the file itself, so it cannot be on a FakeEnv.
  const char* const directory = std::getenv("TEST_TMPDIR");
  const std::string path = JoinPath(directory == nullptr ? "/tmp" : directory,
                                    "kine_fuzz." + std::to_string(getpid()));
  Env* const env = Env::Posix();
  CHECK_OK(env->Open(path, OpenMode::kCreate).value()->WriteAt(0, file));
  const Status status = ReadKineFile(path);
  // If the file is in WAL mode, SQLite may have created two more files next to
  // it.
  for (const char* suffix : {"", "-wal", "-shm"})
    env->Remove(path + suffix).IgnoreError();
  fuzz::CheckError(status, Code::kFailedPrecondition, "kine");
}

}  // namespace
}  // namespace strata::utl

namespace strata::fuzz {

std::vector<std::string> Samples() {
  using std::string_literals::operator""s;
  const std::string rows =
      "\x04"
      "\x02\xfe\x02/a\x01\x00\x00\x00\xfd\x03one"
      "\x03\xfe\x02/a\x00\x00\x02\x3c\xfd\x03two"
      "\x04\xfe\x02/b\x00\x01\x02\x00\xfa"
      "\x05\xff\x01\x00\x00\x00\xfe\x03"
      "7|4"s;
  // To SQLite, an empty blob differs from an empty text.
  const std::string empty_name = "\x01\x02\xfd\x00\x01\x00\x00\x00\xfa"s;
  return {rows, rows + "\x01\x01\x08\x80\x02", empty_name};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::utl::TestKineFile({data, size});
  return 0;
}
