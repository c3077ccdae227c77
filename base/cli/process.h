#pragma once

#include <atomic>
#include <map>
#include <streambuf>
#include <string>
#include <vector>

namespace strata::line {

// Returns main()'s arguments without the program's name. Overwrites the
// passwords and tokens in `argv`, which every user sees in the process list.
std::vector<std::string> TakeArguments(int argc, char** argv);

// The process's environment variables.
std::map<std::string, std::string> Environment();

// While it exists, a failed write to std::cout is reported on stderr and ends
// the process with status 1. If the program handles SIGTERM, it gets that
// signal instead, so that it can release a lock first. Thread-safe. main()
// creates one before it opens any file.
class CheckedOutput : private std::streambuf {
 public:
  CheckedOutput();
  ~CheckedOutput() override;

  // Flushes, and returns `exit_code`, or 1 in place of 0 if a write failed.
  int Finish(int exit_code);

 private:
  std::streamsize xsputn(const char* bytes, std::streamsize size) override;
  int_type overflow(int_type byte) override;
  int sync() override;
  void Fail();

  std::streambuf* const replaced_;
  std::atomic<bool> failed_ = false;
};

}  // namespace strata::line
