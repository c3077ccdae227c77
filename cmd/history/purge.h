#pragma once

#include <ostream>
#include <string_view>

#include "base/cli/flags.h"
#include "base/cli/outcome.h"
#include "cmd/history/object_flags.h"
#include "cmd/history/session.h"
#include "strata/erase.h"

// `purge`, for stratactl and stratautl, and what `erase` shares with it.
namespace strata::history {

struct PurgeFlags {
  bool prefix = false;
  bool yes = false;
  ObjectFlags objects = {};
  // Each program sets these.
  bool json = false;
  std::string_view places = "all members";
};

// For the help.
inline constexpr char kPurgeNotes[] =
    "Delete or overwrite the keys first: a current value stays. Other keys\n"
    "keep their history. Up to 1,000 keys or prefixes cost about as much as\n"
    "one. The exit status is 1 if a place was out of reach; -w json tells\n"
    "which. Repeating the command is safe.";

// `values` outlives the flags.
void AddPurgeFlags(PurgeFlags* values, line::Flags* flags);
line::Outcome RunPurge(const Session& session, const PurgeFlags& flags);

// `err` outlives the result.
EraseWatch NewErasePrinter(std::ostream* err);
// Ends the sentence that says what was removed from `places`.
void PrintRemnants(const EraseResult& erased, std::string_view places,
                   std::ostream& out);

}  // namespace strata::history
