// Makes each fsync and fdatasync take SYNC_MICROS longer, as on a slow disk. compare.py builds it,
// and loads it by LD_PRELOAD.

#include <sys/syscall.h>
#include <unistd.h>

int fsync(int file) {
    usleep(SYNC_MICROS);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    usleep(SYNC_MICROS);
    return syscall(SYS_fdatasync, file);
}
