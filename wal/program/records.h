#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "wal/log_files.h"
#include "wal/program/place_index.h"
#include "wal/recovery.h"
#include "wal/short_varint.h"
#include "wal/wal.h"

// The meaning of the records in a program's own log (strata/wal.h). Each of the
// program's records is a Raft entry of one term, whose index is its position.
// The commit index is the last position that was dropped.
namespace strata::wal {

inline constexpr Term kOnlyTerm(1);
// The segments have a folder of their own, because one rename creates a log.
// The program's directory may be a mount point or a link, which cannot be
// renamed.
inline constexpr char kLogFolder[] = "wal";

// One of the program's records.
struct ProgramRecord {
  uint64_t position = 0;  // 0: invalid
  std::string_view data;
};

// Decodes an entry record in any form that protobuf allows.
ProgramRecord DecodeAnyProgramRecord(std::string_view entry);

// The same, but quickly for the form that Append writes: the type 0, the term
// 1, the index, and the data.
inline ProgramRecord DecodeProgramRecord(std::string_view entry) {
  constexpr std::string_view kStart("\x08\x00\x10\x01\x18", 5);
  constexpr size_t kLeastBytes = 24;  // all loads stay within these
  if (entry.size() >= kLeastBytes && entry.starts_with(kStart)) [[likely]] {
    uint64_t index = 0;
    uint64_t bytes = 0;
    const char* const tag = LoadShortVarint(&entry[kStart.size()], &index);
    const char* const data = LoadLengthVarint(tag + 1, &bytes);
    if (*tag == '\x22' && index != UINT64_MAX &&
        bytes == entry.size() - (data - entry.data())) {
      return {index, {data, bytes}};
    }
  }
  return DecodeAnyProgramRecord(entry);
}

// Decodes a state record, and returns the first position that it has not
// dropped.
StatusOr<uint64_t> FirstPositionOf(std::string_view state);

// Appends the records that drop the positions before `first`.
void AppendDrop(Wal* wal, uint64_t first);

// Creates the directory for a new log, or checks that it is empty. It may
// contain lost+found, and the temporary files of an interrupted creation.
Status MakeEmptyDirectory(Env* env, const std::string& path);

// A program's log that was read to its end.
struct ProgramImage {
  LogImage log;  // without entries
  uint64_t first = 1;
  PlaceIndex places;
};

// Verifies all records in one pass, and keeps none. Modifies nothing.
// FailedPrecondition for another kind of log.
StatusOr<ProgramImage> ReadProgramLog(const LogFiles& files);

}  // namespace strata::wal
