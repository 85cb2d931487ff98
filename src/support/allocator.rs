//! Returns freed memory to the operating system.
#![allow(unsafe_code)]

/// Makes memory that was freed stop counting as resident. glibc keeps it while a later block of the
/// same heap is in use.
pub fn release_free_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        // SAFETY: this is its signature in glibc. It takes no pointer, and locks each heap itself.
        unsafe extern "C" {
            safe fn malloc_trim(padding: usize) -> std::ffi::c_int;
        }
        malloc_trim(0);
    }
}
