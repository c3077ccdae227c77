#pragma once

#include <cstdint>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "engine/key_bounds.h"
#include "strata/db.h"

// The notes, such as "Did you mean ...?", that a command prints when no key
// matches its arguments. To find similar keys, they look into the store.
//
// The lookups are ordinary reads of the user's own Db, so they find no key that
// the user may not read. They read a few thousand keys and changes at most, and
// a read that fails only leaves less to suggest. A null `db` means no lookups,
// for an archive, in which each one may be another replay.
//
// A suggestion is empty, or whole sentences with a space before each.
namespace strata::history {

// Returns whether none of `keys` exists, and false if the read fails. An `at`
// of 0 means the current revision.
bool HasNoKey(const Db& db, const KeyBounds& keys, Revision at = {});
bool HasNoKey(const ReadView& view, const KeyBounds& keys);

// `there is no key "conf/"`, or `no key begins with "Conf/"`.
std::string NoKeyText(const KeyBounds& keys);
// " at revision 7", or nothing for 0, which is the current revision.
std::string AtRevisionText(int64_t revision);

// Suggests what the user may have meant by `keys`, which match nothing. It
// detects a forgotten --prefix, a wildcard, a wrong letter case and a typo.
std::string SuggestKeys(Db* db, const KeyBounds& keys);
// Like SuggestKeys, but for a rule, a limit or a watch, which may be meant for
// keys that will be written later. So `team-b/` is not taken for a typo of
// `team-a/`.
std::string SuggestForNewKeys(Db* db, const KeyBounds& keys);
// Suggests the one of `prefixes`, such as those of the rules, that the user may
// have meant by `prefix`.
std::string SuggestPrefix(const std::string& prefix,
                          const std::vector<std::string>& prefixes);

// Prints NoKeyText, then `when`, such as " at revision 7", and SuggestKeys.
void NoteNoKey(Db* db, const KeyBounds& keys, std::string_view when,
               std::ostream* err);

// Prints why `selected` has no changes, if its keys, author or user match
// nothing. If no similar key is found, it prints `otherwise` as the suggestion.
void NoteNoChange(Db* db, const ChangesOptions& selected,
                  std::string_view otherwise, std::ostream* err);

}  // namespace strata::history
