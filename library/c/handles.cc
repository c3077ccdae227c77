#include "library/c/handles.h"

#include <pthread.h>

#include <array>
#include <atomic>
#include <bit>
#include <cstdint>
#include <new>
#include <unordered_map>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/host/interrupt.h"
#include "base/mutex.h"
#include "base/shortage.h"
#include "strata/version.h"

namespace strata::c {
namespace {

// Each object is in one shard, by its key. Threads that share a handle would
// contend for that shard's mutex and for the object's reference count, so each
// thread finds it in a cache instead, under a reference count of its own.
// Threads take the caches in rotation. Lock a shard before a cache.
class Registry {
 public:
  // Never destroyed: other threads may still be in a call when the program
  // exits.
  static Registry* Get() {
    static Registry* const registry = [] {
      pthread_atfork(
          []() NO_THREAD_SAFETY_ANALYSIS { Get()->survivors_.mutex.Lock(); },
          []() NO_THREAD_SAFETY_ANALYSIS { Get()->survivors_.mutex.Unlock(); },
          [] { Get()->ForgetParent(); });
      return new Registry;
    }();
    return registry;
  }

  // Handles are odd, so they differ from the address of any struct.
  uintptr_t NextHandle(bool survives_fork) {
    return next_handle_.fetch_add(4) | (survives_fork ? kSurvivor : 0);
  }
  bool IsInherited(uintptr_t key) const {
    return key % 4 == 1 && key >= kFirstHandle && key < first_own_handle_;
  }

  void Add(uintptr_t key, std::shared_ptr<Object> object) {
    Shard& shard = ShardOf(key);
    const MutexLock lock(&shard.mutex);
    shard.entries.emplace(key, Entry{.object = std::move(object)});
  }
  std::shared_ptr<Object> Find(uintptr_t key) {
    thread_local size_t own_cache = kCaches;
    if (own_cache == kCaches) own_cache = next_cache_.fetch_add(1) % kCaches;
    {
      Cache& cache = caches_[own_cache];
      const MutexLock lock(&cache.mutex);
      const auto found = cache.objects.find(key);
      if (found != cache.objects.end()) return found->second;
    }
    return FindAndCache(key, own_cache);
  }
  std::shared_ptr<Object> Remove(uintptr_t key) {
    Shard& shard = ShardOf(key);
    const MutexLock lock(&shard.mutex);
    auto node = shard.entries.extract(key);
    if (node.empty()) return nullptr;
    for (uint64_t left = node.mapped().caches; left != 0; left &= left - 1) {
      Cache& cache = caches_[std::countr_zero(left)];
      const MutexLock cache_lock(&cache.mutex);
      cache.objects.erase(key);
    }
    return std::move(node.mapped().object);
  }

 private:
  static constexpr uintptr_t kFirstHandle = 0x10001;
  // The low bits of a handle that survives a fork.
  static constexpr uintptr_t kSurvivor = 3;
  static constexpr size_t kCaches = 64;
  static constexpr size_t kCacheLineBytes = 64;

  struct Entry {
    std::shared_ptr<Object> object;
    uint64_t caches = 0;  // one bit for each cache that has the object
  };
  struct alignas(kCacheLineBytes) Shard {
    Mutex mutex;
    std::unordered_map<uintptr_t, Entry> entries GUARDED_BY(mutex);
  };
  struct alignas(kCacheLineBytes) Cache {
    Mutex mutex;
    std::unordered_map<uintptr_t, std::shared_ptr<Object>> objects
        GUARDED_BY(mutex);
  };
  struct alignas(kCacheLineBytes) CachedOwner {
    std::shared_ptr<Object> object;
  };

  Shard& ShardOf(uintptr_t key) {
    return key % 4 == kSurvivor ? survivors_ : shards_[key % shards_.size()];
  }

  std::shared_ptr<Object> FindAndCache(uintptr_t key, size_t index) {
    Shard& shard = ShardOf(key);
    const MutexLock lock(&shard.mutex);
    const auto found = shard.entries.find(key);
    if (found == shard.entries.end()) return nullptr;
    Entry& entry = found->second;
    try {
      const auto owner = std::make_shared<CachedOwner>();
      owner->object = entry.object;
      Cache& cache = caches_[index];
      const MutexLock cache_lock(&cache.mutex);
      cache.objects.try_emplace(key, owner, entry.object.get());
      entry.caches |= uint64_t{1} << index;
    } catch (const std::bad_alloc&) {
      // The call, which may be strata_close, works without the cache.
    }
    return entry.object;
  }

  // Runs in the child, which has one thread. A thread of the parent may have
  // held a mutex, so the tables are overwritten without being destroyed.
  void ForgetParent() NO_THREAD_SAFETY_ANALYSIS {
    survivors_.mutex.Unlock();
    for (Shard& shard : shards_) new (&shard) Shard;
    for (Cache& cache : caches_) new (&cache) Cache;
    first_own_handle_ = next_handle_;
  }

  std::array<Shard, 31> shards_;  // a prime, so aligned addresses spread out
  Shard survivors_;               // locked during fork()
  std::array<Cache, kCaches> caches_;
  std::atomic<size_t> next_cache_ = 0;
  std::atomic<uintptr_t> next_handle_ = kFirstHandle;
  uintptr_t first_own_handle_ = kFirstHandle;
};

uintptr_t KeyOf(const void* pointer) {
  return reinterpret_cast<uintptr_t>(pointer);
}

constexpr strata_error kOutOfMemory = {STRATA_NO_MEMORY, "out of memory",
                                       "out of memory", "out_of_memory"};

struct Error : Object {
  std::string message;
  std::string text;
  strata_error error = {};
};

const strata_error* NewError(int code, std::string_view message,
                             std::string_view text, Reason reason) noexcept {
  try {
    auto object = std::make_shared<Error>();
    object->message = message;
    object->text = text;
    object->error = {code, object->message.c_str(), object->text.c_str(),
                     ReasonName(reason).data()};
    return Publish(&object->error, object);
  } catch (const std::bad_alloc&) {
    return &kOutOfMemory;
  }
}

// ToString() without the name of the code.
std::string TextOf(const Status& status) {
  return status.ToString().erase(0, CodeName(status.code()).size() + 2);
}

// The C++ library names an option by its struct and field, or by the programs'
// flag. This gives it the name that it has in C and Python.
std::string WithOptionNames(std::string message) {
  constexpr std::pair<std::string_view, std::string_view> kRenamed[] = {
      {"MemberOptions::db.", "DbOptions::"},
      {"MemberOptions::peer_tls", "peer_cert_file, _key_file and _ca_file"},
      {"MemberOptions::client_tls", "client_cert_file, _key_file and _ca_file"},
      {"MemberOptions::", ""},
      {"DbOptions::archive.", "archive_"},
      {"DbOptions::archive", "archive_url"},
      {"DbOptions::auto_compaction.", ""},
      {"DbOptions::", ""},
      {"PostgresOptions::", "replication_"},
      {"ClientOptions::", ""},
      {"a revision with --to", "a revision with the option to_revision"},
      {"--keep-purged to `stratautl archive restore`",
       "the option keep_purged"},
      {"--disable-auth to `stratautl archive restore`",
       "the option disable_auth"},
      {"with --timeline", "with the option timeline"},
      {"with --archive-key-file", "with the option archive_key_file"},
      {"--archive-s3-sse-kms-key-id", "archive_s3_sse_kms_key_id"},
      {"--archive-s3-sse", "archive_s3_sse"},
      {"ChangesOptions::", ""}};
  for (const auto& [from, to] : kRenamed) {
    for (size_t at = message.find(from); at != std::string::npos;
         at = message.find(from, at + to.size())) {
      message.replace(at, from.size(), to);
    }
  }
  return message;
}

}  // namespace

void* RegisterHandle(std::shared_ptr<Object> object) {
  const uintptr_t handle = Registry::Get()->NextHandle(object->SurvivesFork());
  Registry::Get()->Add(handle, std::move(object));
  return reinterpret_cast<void*>(handle);
}

void RegisterStruct(const void* address, std::shared_ptr<Object> object) {
  Registry::Get()->Add(KeyOf(address), std::move(object));
}

std::shared_ptr<Object> Lookup(const void* handle) {
  return Registry::Get()->Find(KeyOf(handle));
}

Status BadHandle(const void* handle, std::string_view type) {
  const std::string what = Format("the {} handle ", type);
  if (handle == nullptr) return InvalidArgumentError(Format("{}is NULL", what));
  if (Registry::Get()->IsInherited(KeyOf(handle))) {
    return Status(Code{STRATA_FORKED},
                  Format("{}was inherited through fork() and works only in the "
                         "parent; open or connect again in this process",
                         what));
  }
  return InvalidArgumentError(Format("{}was freed, or has another type", what));
}

const strata_error* ToError(const Status& status) noexcept {
  if (status.ok()) return nullptr;
  if (IsOutOfMemory(status)) return &kOutOfMemory;
  try {
    const bool compacted = status.reason() == Reason::kCompacted;
    // Programs compare etcd's messages, so their hints are only in the text.
    const bool is_plain =
        status.hint().empty() || IsEtcdReason(status.reason());
    return NewError(
        compacted ? STRATA_COMPACTED : static_cast<int>(status.code()),
        WithOptionNames(
            is_plain ? status.message()
                     : Format("{}: {}", status.message(), status.hint())),
        WithOptionNames(TextOf(status)), status.reason());
  } catch (const std::bad_alloc&) {
    return &kOutOfMemory;
  }
}

const strata_error* ToError(const std::exception& exception) noexcept {
  if (dynamic_cast<const std::bad_alloc*>(&exception) != nullptr) {
    return &kOutOfMemory;
  }
  return NewError(STRATA_INTERNAL, exception.what(), exception.what(),
                  Reason::kNone);
}

}  // namespace strata::c

const char* strata_version() { return strata::kVersion; }

const char* strata_source_commit() { return strata::SourceCommit(); }

void strata_set_interrupt(strata_interrupt interrupt, void* context) {
  strata::thread_interrupt = {interrupt, context};
}

void strata_free(const void* object) {
  if (object == nullptr) return;
  try {
    const auto removed =
        strata::c::Registry::Get()->Remove(strata::c::KeyOf(object));
    if (removed != nullptr) removed->OnFree();
  } catch (const std::exception&) {
    // Like an error of closing, this cannot be reported here.
  }
}
