#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/commands.h"
#include "cmd/ctl/keys/hints.h"
#include "cmd/ctl/keys/txn_text.h"
#include "cmd/ctl/keys/watch_words.h"
#include "cmd/ctl/line.h"
#include "cmd/ctl/live/inbox.h"
#include "cmd/ctl/live/process.h"
#include "cmd/ctl/live/watch_feed.h"
#include "cmd/ctl/output/text.h"
#include "cmd/history/suggest.h"

namespace strata::ctl {
namespace {

using etcdserverpb::WatchResponse;

// Reading pauses while this many responses wait to be printed.
constexpr size_t kWaitingMax = 64;

// Prints the responses of several watches in sequence. After each event it runs
// that watch's program, if any.
class Printer {
 public:
  Printer(Context* context, client::Channel* channel)
      : context_(context), answers_(kWaitingMax), watches_(channel) {
    answers_.set_on_room([this] { watches_.ReadMore(); });
  }

  // May be called while another thread prints.
  void Add(WatchWords words) {
    watches_.Add(words.request, [this, program = std::move(words.program)](
                                    const WatchResponse& answer) {
      return answers_.Push({program, answer});
    });
  }
  void RequestProgress() { watches_.RequestProgress(); }

  // Waits for a response and prints it. Sets `over` if its watch has ended.
  line::Outcome PrintNext(bool* over) {
    const auto [program, answer] = answers_.Pop();
    *over = answer.canceled();
    if (answer.canceled()) {
      *context_->err << "watch was canceled (" << WhyCanceled(answer) << ")\n";
    } else if (answer.events().empty()) {
      *context_->out << "progress notify: " << answer.header().revision()
                     << "\n";
    }
    RETURN_IF_ERROR(context_->output->Watch(answer));
    context_->out->flush();
    return RunPrograms(program, answer);
  }

 private:
  static std::string WhyCanceled(const WatchResponse& answer) {
    if (answer.compact_revision() != 0) {
      return "etcdserver: mvcc: required revision has been compacted";
    }
    if (!answer.cancel_reason().empty()) return answer.cancel_reason();
    return "etcdserver: mvcc: required revision is a future revision";
  }

  line::Outcome RunPrograms(const std::vector<std::string>& program,
                            const WatchResponse& answer) {
    if (program.empty()) return {};
    for (const mvccpb::Event& event : answer.events()) {
      const std::string revision = std::to_string(answer.header().revision());
      const bool put = event.type() == mvccpb::Event::PUT;
      const line::Outcome outcome = RunProgram(
          program, {{"ETCD_WATCH_REVISION", revision},
                    {"ETCD_WATCH_EVENT_TYPE", put ? "\"PUT\"" : "\"DELETE\""},
                    {"ETCD_WATCH_KEY", Quoted(event.kv().key())},
                    {"ETCD_WATCH_VALUE", Quoted(event.kv().value())}});
      if (outcome.exit_code() == 0) continue;
      *context_->err << "command " << Quoted(Join(program, " ")) << " error ("
                     << outcome.status().message() << ")\n";
      return line::Outcome::Silently(1);
    }
    return {};
  }

  Context* const context_;
  // Each with the program of its watch.
  Inbox<std::pair<std::vector<std::string>, WatchResponse>> answers_;
  WatchFeed watches_;  // last: its callbacks use the fields above
};

WatchVariables VariablesOf(const Context& context) {
  const auto value = [&context](const std::string& name) {
    const auto found = context.variables.find(name);
    return found == context.variables.end() ? "" : found->second;
  };
  return {.key = value("ETCDCTL_WATCH_KEY"),
          .range_end = value("ETCDCTL_WATCH_RANGE_END")};
}

// Executes a line of `watch -i`. An error is printed, and reading continues.
void TakeLine(const Context& context, const std::string& line,
              Printer* printer) {
  const auto words = SplitWords(line);
  if (!words.ok() || words->empty()) {
    *context.err << "Invalid command: " << line
                 << " (watch and progress supported)\n";
    return;
  }
  if (words->front() == "progress") return printer->RequestProgress();
  if (words->front() != "watch") {
    *context.err << "Invalid command " << line << " (only support watch)\n";
    return;
  }
  const WatchVariables variables = VariablesOf(context);
  if (words->size() < 2 && variables.key.empty()) {
    *context.err << "Invalid command " << line
                 << " (command type or key is not provided)\n";
    return;
  }
  WatchOptions options;
  Command watch("watch", "");
  AddWatchFlags(&options, &watch.flags);
  const ParsedLine parsed = Parse(&watch, {words->begin() + 1, words->end()});
  auto read = parsed.status.ok()
                  ? ReadWatchWords(options, variables, parsed.arguments,
                                   parsed.before_dashes)
                  : StatusOr<WatchWords>(parsed.status);
  if (read.ok()) return printer->Add(std::move(*read));
  *context.err << "Invalid command " << line << " (" << read.status().message()
               << ")\n";
}

line::Outcome WatchLines(Context& context) {
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  Printer printer(&context, channel);
  // This thread ends with the process, because the main one waits only for
  // input.
  std::thread([&printer, &context] {
    while (true) {
      bool over = false;
      const line::Outcome outcome = printer.PrintNext(&over);
      if (outcome.exit_code() == 0) continue;
      if (!outcome.status().ok()) {
        *context.err << "Error: " << outcome.status().message() << std::endl;
      }
      std::_Exit(outcome.exit_code());
    }
  }).detach();
  std::string line;
  while (std::getline(*context.in, line) && !context.in->eof()) {
    TakeLine(context, line, &printer);
  }
  context.out->flush();
  *context.err << "Error: error reading watch request line: EOF" << std::endl;
  std::_Exit(static_cast<int>(line::Exit::kInvalidInput));
}

void NoteWatchOfNoKey(Context& context, const KeyBounds& keys) {
  Db* const db = DbForHints(context);
  if (db == nullptr || !history::HasNoKey(*db, keys)) return;
  const std::string suggestion = history::SuggestForNewKeys(db, keys);
  *context.err << "Note: " << history::NoKeyText(keys) << " at present."
               << suggestion << std::endl;
}

line::Outcome Watch(Context& context, const WatchOptions& options) {
  const WatchVariables variables = VariablesOf(context);
  if (variables.key.empty() && !variables.range_end.empty()) {
    return line::Outcome::BadArguments(
        Format("ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END={}",
               Quoted(variables.range_end)));
  }
  if (options.interactive) return WatchLines(context);
  auto words = ReadWatchWords(options, variables, context.arguments,
                              context.before_dashes);
  if (!words.ok()) return {words.status(), line::Exit::kBadArguments};
  ASSIGN_OR_RETURN(client::Channel* const channel, context.channel());
  Printer printer(&context, channel);
  printer.Add(*words);
  const KeyRange range = {words->request.key(), words->request.range_end()};
  // The watch has already been requested, so it misses no event while the hint
  // looks for similar keys.
  if (IsReadByPerson(context) && !range.key.empty())
    NoteWatchOfNoKey(context, KeyBounds::Of(range));
  for (bool over = false; !over;) {
    line::Outcome outcome = printer.PrintNext(&over);
    if (outcome.exit_code() != 0) return outcome;
  }
  return {Status(Code::kCanceled, "watch is canceled by the server"),
          line::Exit::kInterrupted};
}

}  // namespace

void AddWatch(Command* root) {
  const auto options = std::make_shared<WatchOptions>();
  Command* const watch =
      root->Add("watch <key> [range_end] [-- program arguments...]",
                "Prints changes of a key or a range of keys as they happen",
                Group::kKeys);
  AddWatchFlags(options.get(), &watch->flags);
  watch->notes =
      "Runs until interrupted, and resumes after a lost connection. A program, "
      "if\n"
      "given, runs once per event with ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY,\n"
      "ETCD_WATCH_VALUE and ETCD_WATCH_REVISION set.\n\n"
      "Examples\n"
      "  watch --prefix /config --rev 1200\n"
      "  watch /config/dns -- systemctl reload named";
  watch->run = [options](Context& context) { return Watch(context, *options); };
}

}  // namespace strata::ctl
