#pragma once

#include <cstdint>
#include <string_view>

namespace strata {

// The bytes that the calling thread has requested from disks, by reads, page
// faults and read-ahead. Hits in the page cache do not count. Always 0 on a
// kernel without I/O accounting. Costs a system call.
uint64_t ThreadDiskReadBytes();

// Whether the calling thread has read from a disk recently, and so should
// prefetch the pages of a mapping before it uses them. It gets the kernel's
// count of reads only once in 64 calls, so it may be wrong for that many, and
// is only a hint.
bool ThreadReadsFromDisk();
// Makes this thread's next call of ThreadReadsFromDisk get a fresh count of
// reads from the kernel.
void ResampleDiskReads();

// These two count the files that were opened for reading. A new file may not be
// in the page cache, even if a thread's recent reads all were. So a thread
// checks again whether it reads from a disk when this count has changed.
void NoteOpenedFile();
uint64_t OpenedFiles();

inline constexpr uint64_t kHugeReadBytes = 2 << 20;

// Reads the aligned kHugeReadBytes around `offset` of a shared file mapping,
// and waits for them. With `ahead`, it also starts to read the next ones. Where
// the file system can, they are cached as one huge page, which saves page
// faults and TLB misses for as long as they stay cached. Mapping::Prefetch
// gives small pages.
//
// Only a hint. False if the kernel cannot do it, or `mapped` is other memory.
bool ReadHugePage(std::string_view mapped, uint64_t offset, bool ahead);

}  // namespace strata
