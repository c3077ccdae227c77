#include <poll.h>
#include <unistd.h>

#include <functional>
#include <iostream>
#include <iterator>
#include <memory>
#include <sstream>
#include <string>

#include "base/cli/encoding.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/ttl.h"
#include "cmd/ctl/keys/txn_text.h"

namespace strata::ctl {
namespace {

// Whether standard input has an end that can be reached without waiting: it is
// a file, or a pipe whose writer closes it within a moment.
bool StdinEnds() {
  constexpr int kWaitMs = 100;
  if (isatty(STDIN_FILENO) != 0) return false;
  pollfd input = {.fd = STDIN_FILENO, .events = POLLRDHUP, .revents = 0};
  return lseek(STDIN_FILENO, 0, SEEK_CUR) >= 0 || poll(&input, 1, kWaitMs) > 0;
}

// Reads the three blocks of a transaction.
class TxnReader {
 public:
  TxnReader(Context& context, bool interactive)
      : context_(context), interactive_(interactive), in_(context.in) {}

  line::Outcome Read(etcdserverpb::TxnRequest* request) {
    line::Outcome outcome =
        ReadBlock("compares", ":", [&](const std::string& line) {
          const auto compare = ParseCompare(line);
          if (!compare.ok())
            return line::Outcome(compare.status(), line::Exit::kInvalidInput);
          *request->add_compare() = *compare;
          return line::Outcome();
        });
    if (outcome.exit_code() != 0) return outcome;
    constexpr char kCommands[] = " (get, put, del):";
    outcome = ReadBlock("success requests", kCommands, [&](const auto& line) {
      return ParseOperation(line, request->add_success());
    });
    if (outcome.exit_code() != 0) return outcome;
    return ReadBlock("failure requests", kCommands, [&](const auto& line) {
      return ParseOperation(line, request->add_failure());
    });
  }

  // An extra empty line shifts each later request into the wrong block.
  line::Outcome RefuseUnreadLines() {
    if (in_ == &std::cin && !StdinEnds()) return {};
    if (!(*in_ >> std::ws).good()) return {};
    return {InvalidArgumentError(
                Format("more text follows line {}, the third empty line, which "
                       "ends the transaction, so nothing was executed. Put "
                       "exactly one empty line after each block",
                       lines_)),
            line::Exit::kInvalidInput};
  }

 private:
  // UTF-16 is converted as a whole; other input is read line by line.
  void DetectEncoding() {
    if (const int first = in_->peek(); first != 0xff && first != 0xfe) return;
    decoded_.str(text::DecodeText(
        std::string(std::istreambuf_iterator<char>(*in_), {})));
    in_ = &decoded_;
  }

  // Reads the lines up to an empty one.
  line::Outcome ReadBlock(
      const std::string& block, const std::string& prompt,
      const std::function<line::Outcome(const std::string&)>& take) {
    if (interactive_) *context_.out << block << prompt << std::endl;
    if (lines_ == 0) DetectEncoding();
    while (true) {
      std::string line;
      // Input that ends early may have been cut off, so it is not executed.
      if (!std::getline(*in_, line) || in_->eof()) {
        return WithHint(
            line,
            {InvalidArgumentError(Format(
                 "EOF: an empty line is missing after the {}, so nothing was "
                 "executed. Each of the three blocks ends with an empty line",
                 block)),
             line::Exit::kInvalidInput});
      }
      if (lines_++ == 0 && line.starts_with(text::kUtf8ByteOrderMark)) {
        line.erase(0, text::kUtf8ByteOrderMark.size());
      }
      line = Trimmed(line);
      if (line.empty()) return {};
      const line::Outcome outcome = take(line);
      if (outcome.exit_code() != 0) return WithHint(line, outcome);
    }
  }

  static line::Outcome WithHint(const std::string& line,
                                const line::Outcome& failure) {
    const std::string hint(text::HiddenMistake(line));
    if (hint.empty()) return failure;
    return {InvalidArgumentError(
                Format("{}; the line {}", failure.status().message(), hint)),
            static_cast<line::Exit>(failure.exit_code())};
  }

  Context& context_;
  const bool interactive_;
  std::istream* in_;
  std::istringstream decoded_;
  int64_t lines_ = 0;
};

line::Outcome Txn(Context& context, bool interactive) {
  if (!context.arguments.empty()) {
    return line::Outcome::BadArguments("txn command does not accept argument");
  }
  etcdserverpb::TxnRequest request;
  TxnReader reader(context, interactive);
  line::Outcome unread = reader.Read(&request);
  if (unread.exit_code() == 0) unread = reader.RefuseUnreadLines();
  if (unread.exit_code() != 0) return unread;
  const auto answer = CallTxn(context, request);
  if (!answer.ok()) return answer.status();
  return context.output->Txn(*answer);
}

}  // namespace

void AddTxn(Command* root) {
  const auto interactive = std::make_shared<bool>(false);
  Command* const txn = root->Add(
      "txn", "Processes several requests in one transaction", Group::kKeys);
  txn->flags.Add("interactive,i", interactive.get(), "Prompt for each block");
  txn->notes =
      "Reads three blocks, each ended by an empty line: comparisons, requests "
      "to run if\n"
      "they all succeed, and requests to run otherwise. Compare mod, create, "
      "version,\n"
      "value or lease with = != > <.\n\n"
      "  mod(\"key1\") > \"0\"\n\n"
      "  put key1 \"overwrote key1\"\n\n"
      "  put key1 \"created key1\"\n"
      "  put key2 'some extra key'\n"
      "  <an empty line>";
  txn->run = [interactive](Context& context) {
    return Txn(context, *interactive);
  };
}

}  // namespace strata::ctl
