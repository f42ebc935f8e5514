"""Reads the text of the web page in Chromium."""

import pytest

from browser import describe_missing_browser
from waits import eventually

needs_browser = pytest.mark.skipif(describe_missing_browser() is not None, reason=str(describe_missing_browser()))


def get_element_text(chrome, selector="body"):
    return chrome.execute_script("return document.querySelector(arguments[0])?.innerText || ''", selector)


def get_page_text(chrome):
    """Returns the visible text of the page as a single line."""
    return " ".join(get_element_text(chrome).split())


def open_page(chrome, url):
    """Opens the URL after discarding the browser's log of the previous page."""
    chrome.get("about:blank")
    chrome.get_log("browser")
    chrome.get(url)


def wait_element_shows(chrome, selector, *words):
    """Waits until the element has all the words, and returns its text."""

    def has_words(text):
        return all(word in text for word in words)

    return eventually(lambda: get_element_text(chrome, selector), has_words, f"{selector} says {words}", every=0.1)


def click_element(chrome, selector):
    script = "const element = document.querySelector(arguments[0]); element?.click(); return element !== null"
    eventually(lambda: chrome.execute_script(script, selector), what=f"the page has {selector}", every=0.1)


def assert_no_browser_errors(chrome):
    """Asserts that the browser has logged no error and no violation of the page's Content-Security-Policy."""
    assert [entry["message"] for entry in chrome.get_log("browser") if "/favicon" not in entry["message"]] == []
