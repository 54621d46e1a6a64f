// Declarations missing from Swift's Glibc module.
#pragma once
#ifdef __linux__
extern int posix_spawn_file_actions_addclosefrom_np(void *actions, int from);
#endif
