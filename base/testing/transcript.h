#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/status.h"

// Data-driven tests. A transcript is a text file of blocks. Each has commands,
// a line of dashes and their expected output, up to an empty line:
//
//   # A key's version starts over when it is deleted and put again.
//   put foo 1
//   del foo
//   ----
//   rev=2
//   rev=3 deleted=1
//
// A block's output is that of its commands, concatenated. Lines that begin with
// '#' are comments. Output that contains empty lines has two lines of dashes
// above it and two below.
//
// For tests only. `bazel run //x:y_test -- --rewrite` writes the current output
// into the file: read the diff before you commit it.
namespace strata {

// "get foo limit=2 rev" has name "get", args {"foo", "rev"} and options
// {limit: 2}. A word in double quotes may have spaces and \xNN inside; an
// argument with '=' is quoted whole: "a=b".
struct TranscriptCommand {
  std::string line;
  std::string name;
  std::vector<std::string> args;
  std::map<std::string, std::string> options;

  bool Has(const std::string& option) const { return options.contains(option); }
  std::string Option(const std::string& option,
                     const std::string& otherwise = "") const;
  int64_t Number(const std::string& option, int64_t otherwise = 0) const;
};

// Returns a command's output without the final newline; may be empty.
using TranscriptHandler = std::function<std::string(const TranscriptCommand&)>;

TranscriptCommand ParseTranscriptCommand(const std::string& line);

// Returns `text` with each block's output replaced by the handler's.
std::string AnswerTranscript(const std::string& text,
                             const TranscriptHandler& handler);

// From now on RunTranscript writes the files, which are below `root`, instead
// of comparing them. For tests/harness/transcript_main.cc.
void RewriteTranscripts(const std::string& root);

// Runs the file at `path` (from the repository's root) and returns "" if all
// output matches, or else a diff of the first block that differs.
std::string RunTranscript(const std::string& path,
                          const TranscriptHandler& handler);

}  // namespace strata
