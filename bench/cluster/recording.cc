#include "bench/cluster/recording.h"

#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/random.h"
#include "bench/cluster/endpoint_checks.h"
#include "bench/cluster/messages.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

constexpr std::string_view kMagic = "stratabench recording ";
constexpr std::string_view kVersion = "1";
constexpr std::array<std::string_view, 3> kKindNames = {"create", "update",
                                                        "delete"};
constexpr size_t kShortestHash = 12;
constexpr size_t kMaxLineBytes = 8 << 20;
constexpr uint64_t kMaxValueBytes = 1 << 30;
constexpr uint64_t kMaxMicroseconds = uint64_t{366} * 86'400 * 1'000'000;
constexpr Duration kFlushInterval = std::chrono::milliseconds(100);

std::string KeyedHash(std::string_view secret, std::string_view bytes) {
  std::string digest(32, '\0');
  CHECK(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
             reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
             reinterpret_cast<unsigned char*>(digest.data()),
             nullptr) != nullptr);
  return digest;
}

// Whether a key may have this byte without an escape.
bool IsGraphic(char byte) {
  const auto code = static_cast<unsigned char>(byte);
  return code > ' ' && code < 127;
}

std::string LineOf(const RecordedWrite& write) {
  std::string line = Format("{} {} ", write.microseconds, write.transaction);
  line += kKindNames[static_cast<size_t>(write.kind)];
  line += Format(" {} {} ", write.value_bytes, write.lease);
  for (const char& byte : write.key) {
    if (IsGraphic(byte) && byte != '%') {
      line += byte;
    } else {
      line += "%" + ToHex({&byte, 1});
    }
  }
  return line + "\n";
}

std::string_view TakeWord(std::string_view* line) {
  const std::string_view word = line->substr(0, line->find(' '));
  line->remove_prefix(std::min(line->size(), word.size() + 1));
  return word;
}

bool TakeNumber(std::string_view* line, uint64_t* number) {
  const auto parsed = ParseInteger<uint64_t>(TakeWord(line));
  *number = parsed.value_or(0);
  return parsed.has_value();
}

bool ParseWrite(std::string_view line, RecordedWrite* write) {
  if (!TakeNumber(&line, &write->microseconds) ||
      !TakeNumber(&line, &write->transaction)) {
    return false;
  }
  const auto kind = std::ranges::find(kKindNames, TakeWord(&line));
  if (kind == kKindNames.end() || !TakeNumber(&line, &write->value_bytes) ||
      !TakeNumber(&line, &write->lease)) {
    return false;
  }
  write->kind = static_cast<RecordedWrite::Kind>(kind - kKindNames.begin());
  if (!std::ranges::all_of(line, IsGraphic)) return false;
  for (size_t i = 0; i < line.size(); ++i) {
    std::string byte(1, line[i]);
    if (line[i] == '%') {
      byte.clear();
      if (i + 2 >= line.size() || !FromHex(line.substr(i + 1, 2), &byte)) {
        return false;
      }
      i += 2;
    }
    write->key += byte;
  }
  return !write->key.empty() && write->value_bytes <= kMaxValueBytes &&
         write->microseconds <= kMaxMicroseconds;
}

// Bound to the caller's thread.
class WatchRecorder {
 public:
  WatchRecorder(const RecordOptions& options, Monitor* monitor, FILE* file)
      : options_(options), monitor_(monitor), file_(file), secret_(32, '\0') {
    Random::FillFromSystem(secret_);
  }

  Status Run(Caller* caller) {
    bool subscribed = false;
    caller->Run({.begin =
                     [&] {
                       if (!std::exchange(subscribed, true)) Subscribe(caller);
                       Flush();
                       return Clock::now() + kFlushInterval;
                     },
                 .over = [this] { return IsOver(); }});
    Flush();
    return status_;
  }

  uint64_t writes() const { return writes_; }

 private:
  void Subscribe(Caller* caller) {
    caller->Subscribe(
        kWatchMethod,
        EncodeWatch(options_.prefix, 0, /*previous_values=*/false),
        [this](const Status& status, std::string_view response) {
          if (status_.ok()) status_ = status.ok() ? Take(response) : status;
        });
  }

  Status Take(std::string_view response) {
    RETURN_IF_ERROR(WatchCancellation(response));
    const Clock::time_point now = Clock::now();
    // The header appears in the file once the watch exists.
    if (!std::exchange(watching_, true)) {
      start_ = now;
      RETURN_IF_ERROR(Append(std::string(kMagic).append(kVersion) + "\n"));
    }
    return ForEachField(response, kEventsField, [&](std::string_view event) {
      const Row row = DecodeRow(client::BytesIn(event, 2));
      if (std::exchange(revision_, row.mod_revision) != row.mod_revision) {
        ++transaction_;
      }
      ++writes_;
      using Kind = RecordedWrite::Kind;
      return Append(
          LineOf({.microseconds = static_cast<uint64_t>(
                      (now - start_) / std::chrono::microseconds(1)),
                  .transaction = transaction_,
                  .kind = client::NumberIn(event, 1) != 0 ? Kind::kDelete
                          : row.version == 1              ? Kind::kCreate
                                                          : Kind::kUpdate,
                  .value_bytes = row.value.size(),
                  .lease = HashLease(row.lease),
                  .key = HashKeyName(row.key, options_.depth, secret_)}));
    });
  }

  uint64_t HashLease(int64_t lease) const {
    if (lease == 0) return 0;
    return uint64_t{1} +
           LoadLittle32(KeyedHash(secret_, std::to_string(lease)).data());
  }

  Status Append(const std::string& text) {
    if (std::fwrite(text.data(), text.size(), 1, file_) == 1) {
      return Status::Ok();
    }
    return ErrnoError(Format("cannot write {}", options_.path), errno);
  }

  void Flush() {
    if (std::fflush(file_) != 0 && status_.ok()) {
      status_ = ErrnoError(Format("cannot write {}", options_.path), errno);
    }
    monitor_->Show(Format("{} writes", writes_));
  }

  bool IsOver() {
    const Duration elapsed = Clock::now() - start_;
    const Duration timeout = options_.caller.cluster.call_timeout;
    if (!watching_ && status_.ok() && elapsed > timeout) {
      status_ =
          UnavailableError("the cluster did not create the watch in time");
    }
    return !status_.ok() || !monitor_->CheckInterrupt().ok() ||
           (watching_ && options_.duration > Duration::zero() &&
            elapsed >= options_.duration);
  }

  const RecordOptions& options_;
  Monitor* const monitor_;
  FILE* const file_;
  std::string secret_;  // never stored, so that nobody can test guessed names
  Status status_;
  bool watching_ = false;
  Clock::time_point start_ = Clock::now();
  int64_t revision_ = 0;
  uint64_t transaction_ = 0;
  uint64_t writes_ = 0;
};

// A watch needs only one member.
Status CheckAnyConnects(const ClientOptions& options) {
  ASSIGN_OR_RETURN(const auto channel, client::Channel::New(options));
  Status status;
  for (const std::string& endpoint : options.endpoints) {
    status = CheckConnects(channel.get(), endpoint);
    if (status.ok()) break;
  }
  return status;
}

}  // namespace

StatusOr<RecordingReader> RecordingReader::Open(const std::string& path) {
  // Before it is opened, which blocks for a pipe.
  std::error_code ignored;
  const auto type = std::filesystem::status(path, ignored);
  if (std::filesystem::exists(type) &&
      !std::filesystem::is_regular_file(type)) {
    return InvalidArgumentError(
        Format("{} is not a regular file; a replay reads it several times, so "
               "save it to a file first",
               path));
  }
  RecordingReader reader;
  reader.path_ = path;
  reader.in_.open(path, std::ios::binary);
  if (!reader.in_) return ErrnoError(Format("cannot open {}", path), errno);
  reader.buffer_.resize(kMaxLineBytes);
  const std::string_view header = reader.ReadLine().value_or("");
  if (!header.starts_with(kMagic)) {
    return InvalidArgumentError(
        Format("{} was not written by `stratabench record`", path));
  }
  if (header.substr(kMagic.size()) != kVersion) {
    return InvalidArgumentError(
        Format("{} has format version {}; use the stratabench that recorded it",
               path, Printable(header.substr(kMagic.size()))));
  }
  return reader;
}

std::optional<std::string_view> RecordingReader::ReadLine() {
  in_.getline(buffer_.data(), kMaxLineBytes);
  const auto size = static_cast<size_t>(in_.gcount());
  position_.offset += size;
  ++position_.lines;
  if (!in_.good()) return std::nullopt;
  std::string_view line(buffer_.data(), size - 1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

void RecordingReader::SkipTo(Position position) {
  // A seek discards the stream's buffer.
  if (position.offset == position_.offset) return;
  in_.seekg(static_cast<std::streamoff>(position.offset));
  position_ = position;
}

Status RecordingReader::LineError(const std::string& why) const {
  return DataLossError(Format("{}:{}: {}", path_, position_.lines, why));
}

StatusOr<std::optional<RecordedWrite>> RecordingReader::Next() {
  const std::optional<std::string_view> line = ReadLine();
  if (in_.bad()) return ErrnoError(Format("cannot read {}", path_), errno);
  if (in_.eof()) return std::optional<RecordedWrite>();
  RecordedWrite write;
  if (!line || !ParseWrite(*line, &write) ||
      write.microseconds < microseconds_) {
    return LineError(
        "expected TIME TRANSACTION KIND SIZE LEASE KEY, in the order of time, "
        "with %XX for a key's spaces and unprintable bytes");
  }
  microseconds_ = write.microseconds;
  return std::optional(std::move(write));
}

std::string HashKeyName(std::string_view key, uint32_t depth,
                        std::string_view secret) {
  std::string name;
  // A key may end in slashes, so its last part need not be at its end.
  const size_t last = key.find_last_not_of('/');
  for (size_t begin = 0; begin < key.size();) {
    const size_t end = std::min(key.find('/', begin), key.size());
    const size_t length = end - begin;
    if (length > 0 && depth > 0 && end < last) {
      --depth;
      name += key.substr(begin, length);
    } else if (length > 0) {
      const std::string digits = ToHex(KeyedHash(secret, key.substr(0, end)));
      for (size_t i = 0; i < std::max(length, kShortestHash); ++i) {
        name += digits[i % digits.size()];
      }
    }
    if (end < key.size()) name += '/';
    begin = end + 1;
  }
  return name;
}

StatusOr<uint64_t> Record(const RecordOptions& options, Monitor* monitor) {
  RETURN_IF_ERROR(CheckAnyConnects(options.caller.cluster));
  ASSIGN_OR_RETURN(const auto caller, Caller::New(options.caller));
  FILE* const file = std::fopen(options.path.c_str(), "wxe");
  if (file == nullptr) {
    return ErrnoError(Format("cannot create {}", options.path), errno);
  }
  WatchRecorder recorder(options, monitor, file);
  Status status = recorder.Run(caller.get());
  if (std::ftell(file) == 0) std::remove(options.path.c_str());
  if (std::fclose(file) != 0 && status.ok()) {
    status = ErrnoError(Format("cannot write {}", options.path), errno);
  }
  RETURN_IF_ERROR(status.WithContext(
      Format("the recording ended after {} writes", recorder.writes())));
  return recorder.writes();
}

}  // namespace strata::bench
