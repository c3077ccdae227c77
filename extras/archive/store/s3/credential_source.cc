#include "extras/archive/store/s3/credential_source.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/format.h"
#include "base/mutex.h"
#include "base/posix/pipes.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::archive::s3 {
namespace {

constexpr uint64_t kMaxCredentialsFileBytes = 1 << 20;
constexpr int64_t kSecondNanos = 1'000'000'000;
// A revoked session looks like a missing permission, so none is kept for long.
constexpr int64_t kMaxRenewalNanos = 1800 * kSecondNanos;
constexpr int64_t kRenewalRetryNanos = 60 * kSecondNanos;

class VariableSource : public CredentialSource {
 public:
  explicit VariableSource(Credentials credentials)
      : credentials_(std::move(credentials)) {}

  StatusOr<Credentials> Current(int64_t, const Transport&) override {
    return credentials_;
  }
  std::string origin() const override { return "the AWS_* variables"; }

 private:
  const Credentials credentials_;
};

class FileSource : public CredentialSource {
 public:
  FileSource(std::string file, std::string profile, Env* env, Logger* logger)
      : file_(std::move(file)),
        profile_(profile.empty() ? "default" : std::move(profile)),
        env_(env),
        logger_(logger) {}

  Status Load() {
    const MutexLock lock(&mutex_);
    return Read();
  }

  StatusOr<Credentials> Current(int64_t, const Transport&) override {
    const MutexLock lock(&mutex_);
    const Status read = Read();
    if (!read.ok() && read != logged_) {
      logger_->Warn(
          "cannot reload the S3 credentials; keeping the previous ones",
          {{"error", read}});
    }
    logged_ = read;
    return current_;
  }

  std::string origin() const override {
    return Format("profile {} of {}", Quoted(profile_), file_);
  }

 private:
  Status Read() REQUIRES(mutex_) {
    const auto text = ReadFileOrPipe(env_, file_, kMaxCredentialsFileBytes);
    if (!text.ok()) {
      return InvalidArgumentError(Format("cannot read the S3 credentials: {}",
                                         text.status().message()));
    }
    const auto credentials = ParseCredentials(*text, profile_);
    if (credentials.ok()) current_ = *credentials;
    return credentials.status().WithContext(
        Format("S3 credentials file {}", file_));
  }

  const std::string file_;
  const std::string profile_;
  Env* const env_;
  Logger* const logger_;
  Mutex mutex_;
  Credentials current_ GUARDED_BY(mutex_);
  Status logged_ GUARDED_BY(mutex_);
};

class RoleSource : public CredentialSource {
 public:
  RoleSource(Role role, Env* env, Logger* logger)
      : role_(std::move(role)), env_(env), logger_(logger) {}

  StatusOr<Credentials> Current(int64_t wall_now,
                                const Transport& transport) override {
    // Held during the request, so that concurrent callers share one renewal.
    const MutexLock lock(&mutex_);
    if (wall_now < renew_at_) return session_.credentials;
    auto renewed = AssumeRole(role_, env_, transport);
    const int64_t longest =
        renewed.ok() ? kMaxRenewalNanos : kRenewalRetryNanos;
    if (renewed.ok()) {
      session_ = std::move(*renewed);
    } else if (wall_now >= session_.expires ||
               renewed.status().code() == Code::kCanceled) {
      return renewed.status().WithContext(
          Format("no credentials for {}", role_.Name()));
    } else {
      logger_->Warn(
          "cannot renew the S3 credentials; keeping the previous ones until "
          "they expire",
          {{"error", renewed.status()}});
    }
    renew_at_ = wall_now + std::clamp((session_.expires - wall_now) / 2,
                                      kSecondNanos, longest);
    return session_.credentials;
  }

  bool Discard(const Credentials& refused) override {
    const MutexLock lock(&mutex_);
    if (refused.access_key_id == session_.credentials.access_key_id) {
      session_ = {};
      renew_at_ = 0;
    }
    return true;
  }

  std::string origin() const override {
    return Format("the session of {}", role_.Name());
  }
  bool needs_tls() const override { return role_.address.tls(); }

 private:
  const Role role_;
  Env* const env_;
  Logger* const logger_;
  Mutex mutex_;
  Session session_ GUARDED_BY(mutex_);
  int64_t renew_at_ GUARDED_BY(mutex_) = 0;
};

}  // namespace

StatusOr<std::unique_ptr<CredentialSource>> CredentialSource::Open(
    const std::string& file, const Variables& variables,
    const std::string& region, Env* env, Logger* logger) {
  using Source = std::unique_ptr<CredentialSource>;
  if (file.empty() &&
      !FirstSet("", variables, {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"})
           .empty()) {
    ASSIGN_OR_RETURN(Credentials credentials, CredentialsOf(variables));
    return Source(std::make_unique<VariableSource>(std::move(credentials)));
  }
  ASSIGN_OR_RETURN(
      std::string path,
      AbsolutePath(env,
                   FirstSet(file, variables, {"AWS_SHARED_CREDENTIALS_FILE"})));
  if (!path.empty()) {
    auto source = std::make_unique<FileSource>(
        std::move(path), FirstSet("", variables, {"AWS_PROFILE"}), env, logger);
    RETURN_IF_ERROR(source->Load());
    return Source(std::move(source));
  }
  ASSIGN_OR_RETURN(std::optional<Role> role, FindRole(variables, region));
  if (!role) {
    return InvalidArgumentError(
        "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
        "name a credentials file in its option or in "
        "AWS_SHARED_CREDENTIALS_FILE, or give the pod or task a role "
        "(AWS_WEB_IDENTITY_TOKEN_FILE, AWS_CONTAINER_CREDENTIALS_FULL_URI); "
        "EC2 instance roles are not supported");
  }
  ASSIGN_OR_RETURN(role->token_file, AbsolutePath(env, role->token_file));
  return Source(std::make_unique<RoleSource>(std::move(*role), env, logger));
}

}  // namespace strata::archive::s3
